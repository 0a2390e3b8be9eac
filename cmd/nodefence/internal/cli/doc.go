// Package cli has the code that the commands share: flags, the connection to the cluster, input, output and exit
// statuses.
package cli
