// Package impact compares the predictions of controller/impact with the real Kubernetes scheduler,
// on randomly generated clusters.
package impact
