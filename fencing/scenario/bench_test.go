package scenario

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

// Each node counts the others, so four times the nodes may take up to 16 times as long, with or without failure domains.
func BenchmarkHungNodes(b *testing.B) {
	for _, domains := range []bool{false, true} {
		for _, nodes := range []int{maxNodes / 4, maxNodes} {
			text := "machine hangs\n"
			for i := 2; i <= nodes; i++ {
				text += fmt.Sprintf("another n%d\non n%[1]d machine hangs\n", i)
				if domains {
					text += fmt.Sprintf("on n%d domain rack-%[1]d nodes=4\n", i)
				}
			}
			b.Run(fmt.Sprintf("domains=%t/nodes=%d", domains, nodes), func(b *testing.B) {
				for b.Loop() {
					if _, err := Run(strings.NewReader(text+"run 10m\n----\n"), io.Discard); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
