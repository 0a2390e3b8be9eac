// Package e2e tests nodefence on a real control plane. It runs the scenarios of package story, the installation
// methods, and the commands in the documentation.
package e2e
