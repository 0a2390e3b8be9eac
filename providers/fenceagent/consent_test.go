package fenceagent_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/fenceagent"
)

// inputOfAgent reads a machine through a script whose metadata has that default port and those further parameters. It returns the
// script's input, or the error that has kept it from running. If late is set, the script is installed after the driver is created.
func inputOfAgent(t *testing.T, port, more, parameters string, late bool) (input, failure string) {
	t.Helper()
	dir := t.TempDir()
	install := func() {
		meta := strings.Replace(labMetadata, `<content type="integer"/></parameter>`, `<content type="integer" default="`+port+`"/></parameter>`+more, 1)
		text := "#!/bin/sh\nread -r action\nif [ \"$action\" = action=metadata ]; then cat <<'END'\n" + meta + "\nEND\nexit 0; fi\ncat >" + dir + "/input\necho 'Status: ON'\n"
		if err := os.WriteFile(filepath.Join(dir, labAgent), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if !late {
		install()
	}
	options := fmt.Appendf(nil, `{"agent": %q, "directory": %q, "parameters": {%s}}`, labAgent, dir, parameters)
	d, err := fenceagent.New(providers.Settings{Name: "pdus", Options: options, Now: time.Now})
	if err != nil {
		return "", err.Error()
	}
	install()
	failure = read(t, d, testMachine(), time.Minute).Failure.Message
	got, _ := os.ReadFile(filepath.Join(dir, "input")) // It is missing if the script has not run.
	return string(got), failure
}

func TestAgentThatCannotEncryptNeedsConsent(t *testing.T) {
	const (
		telnet = `<parameter name="telnet_path"><content type="string" default="/usr/bin/telnet"/></parameter>`
		ssh    = `<parameter name="ssh"><content type="boolean"/></parameter>`
		ssl    = `<parameter name="ssl"><content type="boolean"/></parameter>`
	)
	for _, c := range []struct{ port, more, parameters, refusal string }{
		{"23", telnet, ``, "`ssh: false`"},
		{"1234", telnet, `"ssh": true`, "`ssh: false`"},
		{"23", telnet, `"ssh": ""`, "`ssh: false`"},
		{"23", telnet, `"ssl": false`, "`ssh: false`"},
		{"80", "", ``, "`ssl: false`"},
		{"80", "", `"ssh": false`, "`ssl: false`"},
		{"23", telnet, `"ssh": false`, ""},
		{"23", telnet, `"ssh": "no"`, ""},
		{"80", "", `"ssl": false`, ""},
		{"23", telnet + ssh, ``, ""},
		{"80", ssl, ``, ""},
		{"23", "", ``, ""}, // a site's own agent
	} {
		for _, late := range []bool{false, true} {
			input, failure := inputOfAgent(t, c.port, c.more, c.parameters, late)
			if c.refusal == "" {
				gotConsent := c.parameters != "" && (strings.Contains(input, "ssh=") || strings.Contains(input, "ssl="))
				if failure != "" || !strings.Contains(input, password) || gotConsent {
					t.Errorf("%+v: got the error %q and the input %q, want the password, and no parameter that the agent lacks", c, failure, input)
				}
			} else if input != "" || !strings.Contains(failure, c.refusal) || !strings.Contains(failure, "can read the password") {
				t.Errorf("%+v: got the error %q and the input %q, want no input, and an error with the parameter and the risk", c, failure, input)
			}
		}
	}
}
