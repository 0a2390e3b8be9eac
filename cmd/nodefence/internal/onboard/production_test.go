package onboard

import (
	"regexp"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
)

func TestClustersGetDistinctNames(t *testing.T) {
	server := func(ca string) *rest.Config {
		return &rest.Config{Host: "https://127.0.0.1:6443", TLSClientConfig: rest.TLSClientConfig{CAData: []byte(ca)}}
	}
	if got := clusterName("prod-fra", server("a")); got != "prod-fra" {
		t.Errorf("got %q, want the user's own name", got)
	}
	for given, want := range map[string]string{
		"kubernetes": "kubernetes", "": "cluster", "arn:aws:eks:eu-west-1:1:cluster/shop": "shop", "my lab": "lab", strings.Repeat("x", 99): "x{30}",
	} {
		got := clusterName(given, server("a"))
		if !regexp.MustCompile("^"+want+"-[0-9a-f]{6}$").MatchString(got) || got == clusterName(given, server("b")) {
			t.Errorf("%q: got %q, want %s and a suffix that differs between clusters", given, got, want)
		}
	}
}
