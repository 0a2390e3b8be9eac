package message

import "fmt"

// Plural returns n with the singular or the regular plural of noun.
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
