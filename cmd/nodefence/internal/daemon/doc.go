// Package daemon implements the controller command. It connects the controller to its configuration, clients, logs and
// web server.
package daemon
