// Package compare finds the differences between a Prometheus server and a cluster that monitor the same targets,
// through the HTTP API that both have.
//
// The two scrape and evaluate at different times, so neither their states nor their values are equal at any moment. A
// difference therefore counts only if it appears in several rounds, and values are compared as ranges (results.go).
package compare

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// rounds is high enough for a hundred alerts whose conditions change at random with each scrape.
	rounds = 5
	// The step is the longest interval of a target or rule group, within these limits.
	minStep = time.Second
	stepMax = 2 * time.Minute
	// windowSteps is how far back the results of rules are compared.
	windowSteps = 4
	// windowParts divides the window for evaluations. At whole steps they would be in phase with the scrapes, and the
	// age of a sample would look steady.
	windowParts = windowSteps + 1
	// absent stands for something that a server does not have.
	absent = "none"
)

// Config is what a comparison needs.
type Config struct {
	Prometheus, Cluster *client.Client
	// Tolerance is the fraction by which results may differ, beyond their variation.
	Tolerance float64
	// Notef tells the user why the comparison waits.
	Notef func(format string, args ...any)
}

// Difference is one thing in which the servers differ.
type Difference struct {
	Kind        string `json:"kind"` // config, flag, target, series, rule, result or alert
	Subject     string `json:"subject"`
	Prometheus  string `json:"prometheus"`
	Cluster     string `json:"raftmetrics"`
	Known       bool   `json:"known"` // it is expected, and needs no action
	Explanation string `json:"explanation,omitempty"`
}

// Report is the result of a comparison. Version and the counts are those of Prometheus.
type Report struct {
	Version     string       `json:"prometheus_version"`
	Targets     int          `json:"targets"`
	Series      int          `json:"series"`
	Rules       int          `json:"rules"`
	Alerts      int          `json:"alerts"`
	Differences []Difference `json:"differences"`
}

// Unexpected counts the differences that are not known.
func (r Report) Unexpected() (count int) {
	for _, d := range r.Differences {
		if !d.Known {
			count++
		}
	}
	return count
}

// Run compares the servers. It returns after the first round that leaves no unexpected difference.
func Run(ctx context.Context, c Config) (Report, error) {
	r, err := beginRound(ctx, c)
	if err != nil {
		return Report{}, err
	}
	// Right after a start the window has imported history, which agrees whatever is scraped now.
	wait := (windowSteps+1)*r.step - max(min(r.theirs.uptime, r.ours.uptime), 0)
	reason := "a server has just started"
	var previous []Difference
	for i := 1; ; i++ {
		if wait > 0 {
			c.Notef("%s; waiting %v", reason, wait.Round(time.Second))
			select {
			case <-ctx.Done():
				return Report{}, ctx.Err()
			case <-time.After(wait):
			}
			if r, err = beginRound(ctx, c); err != nil {
				return Report{}, err
			}
		}
		if err := r.compare(ctx); err != nil {
			return Report{}, err
		}
		if i > 1 {
			r.Differences = persisting(previous, r.Differences)
		}
		if i == rounds || r.Unexpected() == 0 {
			return r.Report, nil
		}
		previous = r.Differences
		wait = 2 * r.step // for a scrape and an evaluation
		reason = "some differences may be due to timing"
	}
}

// persisting drops the unexpected differences of a round that were absent or known in the previous one.
func persisting(previous, current []Difference) []Difference {
	unexpected := map[[2]string]bool{}
	for _, d := range previous {
		if !d.Known {
			unexpected[[2]string{d.Kind, d.Subject}] = true
		}
	}
	return slices.DeleteFunc(current, func(d Difference) bool {
		return !d.Known && !unexpected[[2]string{d.Kind, d.Subject}]
	})
}

// round is one comparison of the servers.
type round struct {
	Report
	theirs, ours *server
	tolerance    float64
	at           time.Time
	step         time.Duration
}

func beginRound(ctx context.Context, c Config) (*round, error) {
	r := &round{
		theirs: &server{name: "Prometheus", client: c.Prometheus}, ours: &server{client: c.Cluster},
		tolerance: c.Tolerance, step: minStep,
	}
	for _, s := range []*server{r.theirs, r.ours} {
		if err := s.load(ctx); err != nil {
			return nil, err
		}
		if r.at.IsZero() || s.now.Before(r.at) {
			r.at = s.now
		}
	}
	if r.theirs.build.Revision == "raftmetrics" {
		return nil, fault.Field("the argument", "is a node of RaftMetrics", "the URL of Prometheus")
	}
	for _, t := range r.theirs.targets {
		r.step = max(r.step, min(time.Duration(t.ScrapeInterval), stepMax))
	}
	for _, one := range r.theirs.rules {
		r.step = max(r.step, min(one.interval, stepMax))
	}
	r.Report = Report{
		Version: r.theirs.build.Version, Targets: len(r.theirs.targets), Rules: len(r.theirs.rules),
		Differences: []Difference{},
	}
	return r, nil
}

func (r *round) compare(ctx context.Context) error {
	if err := cmp.Or(r.compareFlags(ctx), r.compareConfigs(ctx), r.checkLoopback(ctx)); err != nil {
		return err
	}
	r.compareTargets()
	if err := r.compareSeries(ctx); err != nil {
		return err
	}
	return r.compareRules(ctx)
}

// add records a difference, unless its two sides are equal.
func (r *round) add(d Difference) {
	if d.Prometheus != d.Cluster {
		r.Differences = append(r.Differences, d)
	}
}

// addKnown records a known difference once.
func (r *round) addKnown(d Difference) {
	d.Known = true
	if !slices.Contains(r.Differences, d) {
		r.add(d)
	}
}

// addUnchecked records what Prometheus does not show, for example because a proxy hides it.
func (r *round) addUnchecked(kind, subject string, err error) {
	r.add(Difference{Kind: kind, Subject: subject, Prometheus: "error", Explanation: "not compared: " + err.Error()})
}

func (r *round) isVersion2() bool { return strings.HasPrefix(r.Version, "2.") }

// keysOf returns the sorted keys that are in either map.
func keysOf[V any](a, b map[string]V) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}
