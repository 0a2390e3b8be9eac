package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// TestJSONAlways checks that -o json prints JSON even if the command fails, and that the error also appears on standard
// error.
func TestJSONAlways(t *testing.T) {
	good := configWith(t, "good")
	bad := clitest.File(t, "bad.yaml", strings.NewReplacer("SECRET", "good", "credentials:", "credentials:\n    password: "+clitest.Canary).Replace(clitest.Config))
	kubeconfig := clitest.Kubeconfig(t, "http://127.0.0.1:1")
	for args, k := range map[string]struct {
		status int
		want   string // in the error
	}{
		"check --file-only --config " + good:                           {0, ""},
		"check --file-only --config " + bad:                            {cli.ExitFindings, "is invalid"},
		"check --file-only --config /nonexistent":                      {cli.ExitFailure, "/nonexistent"},
		"check --config " + good + " --kubeconfig " + kubeconfig:       {cli.ExitFailure, "127.0.0.1:1"},
		"check --capture /nonexistent":                                 {cli.ExitFailure, "/nonexistent"},
		"status --kubeconfig " + kubeconfig:                            {cli.ExitFailure, "127.0.0.1:1"},
		"impact --kubeconfig " + kubeconfig:                            {cli.ExitFailure, "missing argument NODE"},
		"explain n1 --kubeconfig " + kubeconfig:                        {cli.ExitFailure, "127.0.0.1:1"},
		"history --since -1h":                                          {cli.ExitFailure, "--since"},
		"replay /nonexistent.yaml":                                     {cli.ExitFailure, "/nonexistent.yaml"},
		"rehearse n1 --config " + bad:                                  {cli.ExitFindings, "is invalid"},
		"rehearse n1 --config " + good + " --kubeconfig " + kubeconfig: {cli.ExitFailure, "127.0.0.1:1"},
		"pin":                 {cli.ExitFailure, "missing argument ADDRESS"},
		"pin --config " + bad: {cli.ExitFailure, "is invalid"},
		"providers":           {0, ""},
		"version":             {0, ""},
	} {
		t.Run(args, func(t *testing.T) {
			var out, errs bytes.Buffer
			root := newRootCommand()
			root.SetArgs(append(strings.Fields(args), "-o", "json"))
			root.SetOut(&out)
			root.SetErr(&errs)
			status := runRoot(t.Context(), root)
			var got any
			if err := json.Unmarshal(out.Bytes(), &got); err != nil || got == nil || status != k.status {
				t.Fatalf("got the decoding error %v and status %d, want JSON and status %d\n%s\n%s", err, status, k.status, &out, &errs)
			}
			if status == 0 {
				return
			}
			var f jsonError
			if err := json.Unmarshal(out.Bytes(), &f); err != nil || !strings.Contains(f.Error, k.want) || errs.Len() == 0 {
				t.Errorf("got %v, want %q\n%s\n%s", err, k.want, &out, &errs)
			}
			if strings.Contains(args, bad) && (len(f.Problems) != 1 || f.Problems[0].Line != 7 || f.Problems[0].Path != "providers[0].credentials.password") {
				t.Errorf("got the problems %+v, want only the password in line 7", f.Problems)
			}
			if strings.Contains(out.String()+errs.String(), clitest.Canary) {
				t.Error("the output contains a password")
			}
		})
	}
}

func TestJSONAfterAnInvalidFlag(t *testing.T) {
	for _, line := range []string{"status --wrong -o json", "history --since never --output=json", "check -z -ojson"} {
		var out, errs strings.Builder
		root := newRootCommand()
		root.SetOut(&out)
		root.SetErr(&errs)
		setArgs(root, strings.Fields(line))
		if runRoot(t.Context(), root) != cli.ExitFailure || !json.Valid([]byte(out.String())) {
			t.Errorf("%s: got %q, want JSON and status 1\n%s", line, &out, &errs)
		}
	}
}
