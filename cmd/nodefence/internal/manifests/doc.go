// Package manifests implements the manifests command, which prints the installation.
package manifests
