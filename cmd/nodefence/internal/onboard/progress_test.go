package onboard

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/setup"
)

func TestInitProgress(t *testing.T) {
	endpoints := []*setup.Endpoint{{Account: "small"}, {Account: "small", WhyUnread: NotAccepted}}
	for range 11 {
		endpoints = append(endpoints, &setup.Endpoint{Account: "large"})
	}
	var out strings.Builder
	began := time.Unix(0, 0)
	p := startProgress(&out, endpoints, time.Second, began)
	p.done(endpoints[0], began.Add(time.Second))
	// Each machine takes 4 seconds, plus the pause.
	for i, e := range endpoints[2:] {
		p.done(e, began.Add(time.Duration(5*i+4)*time.Second))
	}
	p.done(endpoints[2], began.Add(time.Hour)) // a second reading does not count
	p.stop()
	const want = `reading 12 machines, one at a time per account; this takes at least 10s
read 4 of 12 machines, about 40s left
read 6 of 12 machines, about 30s left
read 8 of 12 machines, about 20s left
read 10 of 12 machines, about 10s left
read 12 of 12 machines
`
	if out.String() != want {
		t.Errorf("got:\n%swant:\n%s", &out, want)
	}
}
