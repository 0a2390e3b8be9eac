// Package view implements the commands that show the state of the cluster and change nothing: status, explain, history,
// report and impact.
package view
