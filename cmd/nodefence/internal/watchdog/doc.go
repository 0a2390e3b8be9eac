// Package watchdog implements the commands that install, test and inspect the watchdog agents.
package watchdog
