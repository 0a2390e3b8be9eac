package simulation

import (
	"flag"
	"testing"
)

var longSamples = flag.Bool("long", false, "use the sample sizes of the nightly run")

// sampleSize returns the size of a sample with -short, by default, or with -long.
func sampleSize(short, normal, long int) int {
	switch {
	case *longSamples:
		return long
	case testing.Short():
		return short
	}
	return normal
}
