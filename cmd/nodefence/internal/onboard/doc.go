// Package onboard implements the commands that help to write a configuration: init and pin.
package onboard
