// Package simulate implements the commands that run the decision logic without machines: simulate and replay.
package simulate
