package main

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/onboard"
)

// singleCommands splits shell text into single commands, without comments and --kubeconfig.
func singleCommands(text string) (commands []string) {
	text = regexp.MustCompile(`\\\n|--kubeconfig \S+`).ReplaceAllString(text, "")
	for _, command := range regexp.MustCompile(`&&|\n`).Split(text, -1) {
		if words := strings.Fields(command); len(words) > 0 && words[0] != "#" {
			commands = append(commands, strings.Join(words, " "))
		}
	}
	return commands
}

func TestInitPrintsTheCommandsOfTheReadme(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(readme), "\n### Install nodefence\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var want []string
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		want = append(want, singleCommands(block[1])...)
	}

	r, _ := productionRoom(t)
	r.nodes[1].Labels["node-role.kubernetes.io/control-plane"] = "" // The README drills node-3.
	r.must(os.Mkdir("cluster", 0o700))
	for _, name := range []string{"bmc.yaml", "pager.url", "chat.url", "heartbeat.url"} {
		r.must(os.Rename(name, "cluster/"+name))
	}
	out, _ := r.expect(0, strings.Fields(`init --unverified --inventory racks.csv --account bmc=cluster/bmc.yaml --helm --out cluster/values.yaml -o json
		--image registry.example.com/nodefence:mine --pager cluster/pager.url --chat cluster/chat.url --heartbeat cluster/heartbeat.url`)...)
	var result onboard.InitResult
	r.must(json.Unmarshal([]byte(out), &result))
	if pin := slices.IndexFunc(result.Next, func(c string) bool { return strings.HasPrefix(c, "nodefence pin ") }); pin >= 0 {
		result.Next = slices.Delete(result.Next, pin, pin+2) // Only --unverified needs to pin, and to install again.
	}
	if got := singleCommands(strings.Join(slices.Concat(result.Next, result.Test), "\n")); !slices.Equal(got, want) {
		t.Errorf("init printed:\n%s\n\nThe README has:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
