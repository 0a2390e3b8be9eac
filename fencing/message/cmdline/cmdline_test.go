package cmdline

import (
	"os/exec"
	"strings"
	"testing"
)

func TestAddFlags(t *testing.T) {
	// ^ marks where the flag belongs.
	for _, marked := range []string{
		"Only if it is off, run: nodefence confirm-off a.example.com b --reason WHY^",
		`nodefence fence n1 --reason "hung, and off"^; then wait`,
		"nodefence manifests --config 'my nodefence check.yaml'^ | kubectl apply -f -^ && kubectl create role r --user a:b^",
		"nodefence watchdog manifests --image IMAGE | kubectl apply -f -^",
		"kubectl -n in exec deployment/nodefence^ -- /nodefence check",
		"Run nodefence status^ or nodefence history^, and then nodefence notify test^.",
		"(nodefence manifests --all^ prints the installation)",
		"nodefence status^ lists them",
		"(generate it with nodefence init^): the cause",
		"the fingerprint that `nodefence pin^` prints",
		`kubectl patch networkfence f -p '{"spec": 1}'^` + "\nNext line",
		"nodefence fence^ first --reason WHY",
		"nodefence fences no node, and nodefence reports that. Run nodefence simulate x.txt",
		"create one with `kubectl config view --raw`",
		"nodefence status --context other",
	} {
		c := Cluster{Context: "staging"}
		text := strings.ReplaceAll(marked, "^", "")
		want := strings.ReplaceAll(marked, "^", " --context staging")
		if got := c.AddFlags(text); got != want || c.AddFlags(got) != want {
			t.Errorf("got %q, and %q the second time, want %q", got, c.AddFlags(got), want)
		}
		if got := (Cluster{}).AddFlags(text); got != text {
			t.Errorf("without flags: got %q, want %q", got, text)
		}
	}
}

func TestValuesSurviveTheShell(t *testing.T) {
	for _, value := range []string{"arn:aws:eks:eu-west-1:1:cluster/a", "Bob's  lab", "a --b | c", `C:\kube`, "~/x", "$HOME", "{a,b}", "lab.", "on", "é*"} {
		_, command, after := Cut(Cluster{value, value}.AddFlags("Run helm upgrade x. Then wait."))
		got, err := exec.Command("sh", "-c", `printf '%s\n' `+strings.Join(SplitAtFlags(command), " \\\n")).Output()
		want := "helm\nupgrade\nx\n--kubeconfig\n" + value + "\n--kube-context\n" + value + "\n"
		if err != nil || string(got) != want || after != "Then wait." {
			t.Errorf("%s: got %q, the rest %q and error %v, want %q", command, got, after, err, want)
		}
	}
}

func TestCutKeepsAPipelineTogether(t *testing.T) {
	const want = "nodefence watchdog manifests | kubectl apply -f - --context a"
	if before, got, _ := Cut("See nodefence status, and run: " + want); got != want || before != "See nodefence status, and run:" {
		t.Errorf("got %q after %q, want %q", got, before, want)
	}
}

func TestNoPeriodFollowsACommand(t *testing.T) {
	for text, want := range map[string]struct{ ended, joined string }{
		"pin it with: nodefence pin --write": {"", "; Wait."},
		"run nodefence status to see it":     {".", ". Wait."},
		"the machine is on":                  {".", ". Wait."},
	} {
		if got := EndSentence(text); got != text+want.ended {
			t.Errorf("got %q, want %q", got, text+want.ended)
		}
		if got := JoinSentences(text, "Wait."); got != text+want.joined {
			t.Errorf("got %q, want %q", got, text+want.joined)
		}
	}
}

// zsh replaces the word =NAME with the path of the program NAME.
func TestQuoteProtectsALeadingEqualsSign(t *testing.T) {
	for word, want := range map[string]string{"=lab": "'=lab'", "site=lab": "site=lab"} {
		if got := Quote(word); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
