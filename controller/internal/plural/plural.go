// Package plural formats counts for messages.
package plural

import "fmt"

// Count returns n with the singular or the regular plural of noun.
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
