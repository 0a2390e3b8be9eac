package simulation

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

const scrapeEvery = 30 * time.Second

// scraper records the metrics that the shipped rules use, so that promtool can evaluate the rules afterwards.
type scraper struct {
	rules string
	// series maps each series to its values, by the number of the scrape.
	series  map[string]map[int]float64
	scrapes int
}

func newScraper(t *testing.T) *scraper {
	rules, err := os.ReadFile("../../config/alerts/nodefence.rules")
	if err != nil {
		t.Fatal(err)
	}
	return &scraper{rules: string(rules), series: map[string]map[int]float64{}}
}

// scrape records the replicas' metrics if a scrape is due.
func (s *scraper) scrape(w *world, replicas []*process) {
	if time.Since(w.begun) < time.Duration(s.scrapes)*scrapeEvery {
		return
	}
	for _, p := range replicas {
		families, err := p.registry.Gather()
		if err != nil {
			w.t.Fatal(err)
		}
		s.add(fmt.Sprintf("nodefence_build_info{pod=%q}", p.name), 1) // The command registers this one.
		for _, f := range families {
			if !strings.Contains(s.rules, f.GetName()) {
				continue
			}
			for _, m := range f.GetMetric() {
				name := fmt.Sprintf("%s{pod=%q", f.GetName(), p.name)
				for _, l := range m.GetLabel() {
					name += fmt.Sprintf(",%s=%q", l.GetName(), l.GetValue())
				}
				value := m.GetCounter().GetValue() + m.GetGauge().GetValue()
				if strings.HasSuffix(f.GetName(), "_timestamp_seconds") {
					value -= float64(w.begun.Unix()) // promtool's clock starts at 0.
				}
				s.add(name+"}", value)
			}
		}
	}
	s.scrapes++
}

func (s *scraper) add(series string, value float64) {
	if s.series[series] == nil {
		s.series[series] = map[int]float64{}
	}
	s.series[series][s.scrapes] = value
}
