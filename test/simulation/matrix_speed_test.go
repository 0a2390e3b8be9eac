package simulation

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// speedRow is a target for the time from a power loss to the taint.
type speedRow struct {
	name string
	site
	prepare func(*product)
	// The target applies to this percentile of as many runs as there are seeds.
	percentile, seeds int
	target            time.Duration
}

// With -v and -long, this prints the figures in docs/development/measurements.md.
func TestFaultMatrixSlowBMCs(t *testing.T) {
	t.Parallel()
	few, many := sampleSize(3, 20, 20), sampleSize(20, 40, 200)
	for _, row := range []speedRow{
		{"IPMI, 0.05 s", site{platform: onIPMI, latency: 50 * time.Millisecond}, nil, 50, 20, 49 * time.Second},
		{"Redfish, 0.2 s", site{latency: 200 * time.Millisecond}, nil, 50, 20, 49 * time.Second},
		{"Redfish, 2 s", site{latency: 2 * time.Second}, nil, 50, few, 65 * time.Second},
		{"Redfish, 4 s", site{latency: 4 * time.Second}, (*product).followTimeoutAdvice, 50, few, 85 * time.Second},
		{"Redfish, 5% time out", site{}, (*product).stallSomeReadings, 95, many, 65 * time.Second},
		{"Redfish, 1.5 s, 5% time out", site{latency: 1500 * time.Millisecond}, (*product).stallSomeReadings, 50, sampleSize(5, 30, 30), 65 * time.Second},
		{"Redfish, 1.5 s, 5% of all requests lost", site{latency: 1500 * time.Millisecond}, (*product).loseSomeRequests, 50, sampleSize(5, 30, 30), 65 * time.Second},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			took := make([]time.Duration, row.seeds)
			for i := range took {
				row.seed = uint64(i)
				withProduct(t, row.site, func(p *product) { took[i] = row.measure(p) })
			}
			slices.Sort(took)
			at := func(percentile int) time.Duration {
				return took[(len(took)*percentile-1)/100].Round(100 * time.Millisecond)
			}
			t.Logf("%d runs: median %s, 95th percentile %s, maximum %s", len(took), at(50), at(95), at(100))
			if got := at(row.percentile); got > row.target {
				t.Errorf("got %s at percentile %d, want at most %s", got, row.percentile, row.target)
			}
		})
	}
}

func (row speedRow) measure(p *product) (took time.Duration) {
	if row.prepare != nil {
		row.prepare(p)
	}
	began := time.Now()
	p.interceptResponses(func(c call) error { // This is more precise than the world's steps of 1 s.
		if patchOf("node-1")(c) && took == 0 && p.tainted("node-1") {
			took = time.Since(began)
		}
		return nil
	})
	p.timeFailover("node-1", 15*time.Minute)
	return took
}

var namedTimeouts = regexp.MustCompile(`set proof\.timeout to (\w+) and proof\.freshness to (\w+)`)

// followTimeoutAdvice applies the settings that an alert names.
func (p *product) followTimeoutAdvice() {
	var named []string
	p.await(20*time.Minute, "an alert that names the settings", func() bool {
		return slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool {
			named = namedTimeouts.FindStringSubmatch(a.Annotations["description"])
			return named != nil
		})
	})
	if p.seed == 0 {
		p.t.Log(named[0])
	}
	p.config = strings.Replace(p.config, "  proof:\n", "  proof:\n    timeout: "+named[1]+"\n    freshness: "+named[2]+"\n", 1)
	for _, r := range p.replicaPods {
		r.process.reload(p.config)
	}
	p.run(p.between(2*time.Minute, 3*time.Minute))
}

// stallSomeReadings leaves 5% of the requests for the power state of node-1 without a response.
func (p *product) stallSomeReadings() { p.stallSome(redfishbmc.AreaSystem) }

// loseSomeRequests does that for every kind of request.
func (p *product) loseSomeRequests() { p.stallSome(redfishbmc.Everything) }

func (p *product) stallSome(area redfishbmc.Area) {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(p.seed, 1))
	p.redfish["node-1"].Add(redfishbmc.Slow(time.Hour).At(area).When(func() bool {
		mu.Lock()
		defer mu.Unlock()
		return random.IntN(100) < 5
	}))
	p.run(30 * time.Second)
}
