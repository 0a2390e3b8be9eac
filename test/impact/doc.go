// Package impact compares the predictions of controller/view/impact with the real Kubernetes scheduler,
// on randomly generated clusters.
package impact
