package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nodefence/nodefence/test/story"
)

// sample holds the controller's resource use and metrics at one time.
type sample struct {
	at      time.Time
	use     story.Footprint
	metrics string
	// server holds the API server's metrics.
	server string
	// spent is the CPU time of each program, by name. idle is the host's idle time.
	spent map[string]time.Duration
	idle  time.Duration
}

func takeSample(ctx context.Context, w *story.World) (s sample, err error) {
	body, err := get(ctx, w.MetricsURL())
	if err != nil {
		_, ended := w.Footprint() // includes the end of its log
		return s, cmp.Or(ended, err)
	}
	s.at, s.metrics = time.Now(), string(body)
	server, err := w.Cluster.Admin.CoreV1().RESTClient().Get().AbsPath("/metrics").Do(ctx).Raw()
	if err != nil {
		return s, err
	}
	s.server = string(server)
	s.use, err = w.Footprint()
	if err != nil {
		return s, err
	}
	s.spent, err = w.Cluster.ProcessorTimes()
	if err != nil {
		return s, err
	}
	s.spent["nodefence"], s.spent["nodes and BMCs"] = s.use.CPU, cpuTime()
	s.idle, err = hostIdleTime()
	return s, err
}

// hostIdleTime returns the idle time of all CPUs together (proc(5)).
func hostIdleTime() (time.Duration, error) {
	const path = "/proc/stat"
	stat, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	var user, nice, system, idle, waiting int // in hundredths of a second
	if _, err := fmt.Sscanf(string(stat), "cpu %d %d %d %d %d", &user, &nice, &system, &idle, &waiting); err != nil {
		return 0, fmt.Errorf("%s: %w", path, err)
	}
	return time.Duration(idle+waiting) * 10 * time.Millisecond, nil
}

// cpuUsage returns the host's CPU use since before, in total and by program.
func (s sample) cpuUsage(before sample) (busy, by string) {
	took := s.at.Sub(before.at)
	share := func(d time.Duration) float64 { return 100 * d.Seconds() / took.Seconds() }
	var parts []string
	for _, name := range slices.SortedFunc(maps.Keys(s.spent), func(a, b string) int {
		return cmp.Or(cmp.Compare(s.spent[b]-before.spent[b], s.spent[a]-before.spent[a]), cmp.Compare(a, b))
	}) {
		if p := share(s.spent[name] - before.spent[name]); p >= 0.5 {
			parts = append(parts, fmt.Sprintf("%s %.0f", name, p))
		}
	}
	return fmt.Sprintf("%.0f %% busy", 100-share(s.idle-before.idle)/float64(runtime.NumCPU())), "in % of a core: " + strings.Join(parts, ", ")
}

// topRequests lists the most frequent kinds of API request since before.
func (s sample) topRequests(before sample) string {
	calls := before.calls()
	type kind struct {
		name  string
		count float64
	}
	var most []kind
	for name, count := range s.calls() {
		count -= calls[name]
		if count > 0 {
			most = append(most, kind{name, count})
		}
	}
	slices.SortFunc(most, func(a, b kind) int { return cmp.Or(cmp.Compare(b.count, a.count), cmp.Compare(a.name, b.name)) })
	var b strings.Builder
	for _, k := range most[:min(len(most), 25)] {
		fmt.Fprintf(&b, "%8.0f %s\n", k.count, k.name)
	}
	return b.String()
}

// calls counts the API server's requests by verb and resource.
func (s sample) calls() map[string]float64 {
	calls := map[string]float64{}
	for line := range strings.Lines(s.server) {
		labels, ok := strings.CutPrefix(line, "apiserver_request_total{")
		if !ok {
			continue
		}
		labels, value, _ := strings.Cut(labels, "} ")
		name := ""
		for _, key := range []string{"verb", "resource", "subresource"} {
			_, rest, _ := strings.Cut(","+labels, ","+key+`="`)
			word, _, _ := strings.Cut(rest, `"`)
			name = strings.TrimSpace(name + " " + word)
		}
		if v, err := strconv.ParseFloat(strings.TrimSpace(value), 64); err == nil {
			calls[name] += v
		}
	}
	return calls
}

// sum returns the sum of all series of one controller metric.
func (s sample) sum(name string) float64 { return sumOf(s.metrics, name) }

// longest stands for a duration above every histogram bucket.
const longest time.Duration = math.MaxInt64

// quantileBound returns the bucket bound that contains the given quantile of the observations since
// before, or longest.
func (s sample) quantileBound(before sample, histogram string, part float64) time.Duration {
	all := s.sum(histogram+"_count") - before.sum(histogram+"_count")
	for line := range strings.Lines(s.metrics) {
		bound, isBucket := strings.CutPrefix(line, histogram+`_bucket{le="`)
		bound, _, _ = strings.Cut(bound, `"`)
		series := histogram + `_bucket{le="` + bound + `"}`
		if seconds, err := strconv.ParseFloat(bound, 64); isBucket && err == nil && !math.IsInf(seconds, 1) && s.sum(series)-before.sum(series) >= part*all {
			return time.Duration(seconds * 1e9)
		}
	}
	return longest
}

// queued returns the mean time that the controller's requests have waited in the API server's
// priority and fairness queues since before.
func (s sample) queued(before sample) time.Duration {
	const metric = "apiserver_flowcontrol_request_wait_duration_seconds"
	since := func(of string) float64 {
		return sumOf(ofNodefence(s.server), metric+of) - sumOf(ofNodefence(before.server), metric+of)
	}
	return time.Duration(since("_sum") / max(1, since("_count")) * 1e9)
}

// ofNodefence returns the metrics for the flow schemas in config/rbac/flow.yaml.
func ofNodefence(metrics string) string {
	var own strings.Builder
	for line := range strings.Lines(metrics) {
		if strings.Contains(line, `flow_schema="nodefence`) {
			own.WriteString(line)
		}
	}
	return own.String()
}

// sumOf returns the sum of all series of a metric.
func sumOf(metrics, name string) (sum float64) {
	for line := range strings.Lines(metrics) {
		rest, ok := strings.CutPrefix(line, name)
		if !ok || rest[0] != '{' && rest[0] != ' ' {
			continue
		}
		v, err := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' '):]), 64)
		if err == nil {
			sum += v
		}
	}
	return sum
}

func get(ctx context.Context, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", url, resp.Status)
	}
	return io.ReadAll(resp.Body)
}
