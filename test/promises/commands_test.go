package promises

import (
	"slices"
	"strings"
	"testing"
)

// TestCommands checks that each baseline command and flag is still accepted. --help exits after the flags are parsed,
// so hidden flags count too.
func TestCommands(t *testing.T) {
	flags := map[string][][]string{}
	var recorded []string
	for _, file := range files(t, "commands.txt") {
		recorded = append(recorded, lines(t, file)...)
	}
	for _, line := range slices.Compact(slices.Sorted(slices.Values(recorded))) {
		command, flag, has := strings.Cut(line, " --")
		if flags[command] = slices.Clip(flags[command]); has {
			flags[command] = append(flags[command], flagArgs(flag))
		}
	}
	for command, all := range flags {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			path := strings.Fields(command)[1:]
			_, help, _ := nodefence(t, append(slices.Clone(path), "--help")...)
			if len(path) > 0 {
				// An unknown command prints its parent's help.
				if _, above, _ := nodefence(t, append(slices.Clone(path[:len(path)-1]), "--help")...); help == above {
					t.Fatal("the command is gone")
				}
			}
			taken := func(flags ...string) (string, bool) {
				code, _, errs := nodefence(t, slices.Concat(path, flags, []string{"--help"})...)
				return errs, code == 0
			}
			if _, ok := taken(slices.Concat(all...)...); ok {
				return
			}
			for _, flag := range all {
				if errs, ok := taken(flag...); !ok {
					t.Errorf("%s is refused: %s", strings.Join(flag, " "), errs)
				}
			}
		})
	}
}

// flagArgs returns the arguments that set a flag, given its description "NAME KIND [-SHORT]".
func flagArgs(flag string) []string {
	f := strings.Fields(flag)
	value, words := map[string]string{"int": "1", "uint": "1", "float32": "1", "duration": "1s", "string": "x", "stringArray": "x"}[f[1]], []string{"--" + f[0]}
	if value != "" {
		words = append(words, value)
	}
	if len(f) > 2 {
		if words = append(words, f[2]); value != "" {
			words = append(words, value)
		}
	}
	return words
}
