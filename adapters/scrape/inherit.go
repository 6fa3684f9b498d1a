package scrape

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

const (
	// lookbackFloor is how far back a node looks for the last scrapes of targets with short intervals.
	lookbackFloor = 5 * time.Minute
	// inheritTargetsMax bounds the targets whose series one query reads.
	inheritTargetsMax = 64
	// Queries for inherited series are tried inheritAttempts times, for inheritTimeout each.
	inheritAttempts = 5
	inheritTimeout  = 10 * time.Second
	inheritPause    = time.Second
)

// History reads the stored results of earlier scrapes. Its methods may be called concurrently.
type History interface {
	// LastScrapes returns the targets that any node has scraped within lookback before a time, keyed by the labels of
	// their up series. The value is the time of the last scrape, or the Unix epoch if that failed. The newest scrapes
	// may be missing.
	LastScrapes(ctx context.Context, at time.Time, lookback time.Duration) (map[string]time.Time, error)
	// SamplesAt returns the samples of a PromQL selector at exactly this millisecond, without the results of rules.
	SamplesAt(ctx context.Context, selector string, at time.Time) (promql.Vector, error)
}

// lookbackOf returns how far back to look for the last scrapes of the targets, allowing for a missed one.
func lookbackOf(targets []*activeTarget) time.Duration {
	lookback := lookbackFloor
	for _, f := range targets {
		lookback = max(lookback, 3*f.interval)
	}
	return lookback
}

// inherit passes the series of the last scrapes before a time to the loops that have taken over targets, so that they
// can mark those stale that have disappeared since. No scrape waits for it, and it runs one query at a time. It
// returns the result of LastScrapes.
func (s *Scraper) inherit(
	ctx context.Context, successors []*loop, before time.Time, lookback time.Duration,
) (last map[string]time.Time) {
	err := retry(ctx, func(ctx context.Context) (err error) {
		last, err = s.c.History.LastScrapes(ctx, before, lookback)
		return err
	})
	byTime := map[int64][]*loop{}
	for _, l := range successors {
		if at := last[l.health].UnixMilli(); at > 0 { // A failed scrape has already marked all series stale.
			byTime[at] = append(byTime[at], l)
		}
	}
	for _, at := range slices.Sorted(maps.Keys(byTime)) {
		for some := range slices.Chunk(byTime[at], inheritTargetsMax) {
			if err == nil {
				err = retry(ctx, func(ctx context.Context) error { return s.inheritAt(ctx, some, time.UnixMilli(at)) })
			}
		}
	}
	if err != nil && ctx.Err() == nil {
		s.c.Logger.Warn("series that disappeared during a failover get no stale marker", "err", err)
	}
	return last
}

func retry(ctx context.Context, query func(context.Context) error) (err error) {
	for range inheritAttempts {
		attempt, cancel := context.WithTimeout(ctx, inheritTimeout)
		err = query(attempt)
		cancel()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(inheritPause):
		}
	}
	return err
}

// inheritAt is inherit for targets whose last scrapes have the same timestamp.
func (s *Scraper) inheritAt(ctx context.Context, successors []*loop, at time.Time) error {
	var jobs, instances []string
	for _, l := range successors {
		jobs = append(jobs, regexp.QuoteMeta(l.target.GetValue(model.JobLabel)))
		instances = append(instances, regexp.QuoteMeta(l.target.GetValue(model.InstanceLabel)))
	}
	selector := fmt.Sprintf("{job=~%q,instance=~%q}", strings.Join(jobs, "|"), strings.Join(instances, "|"))
	all, err := s.c.History.SamplesAt(ctx, selector, at)
	if err != nil {
		return err
	}
	byInstance := map[string]promql.Vector{}
	for _, sample := range all {
		instance := sample.Metric.Get(model.InstanceLabel)
		byInstance[instance] = append(byInstance[instance], sample)
	}
	for _, l := range successors {
		l.inherited <- l.ownSeries(byInstance[l.target.GetValue(model.InstanceLabel)])
	}
	return nil
}

// ownSeries returns the series that a scrape has stored, given the samples with its timestamp: those that have all
// labels of the target. If they are more than the scrape has reported, another writer shares labels and timestamp.
// Then it returns none, since a missing stale marker does less harm than a false one.
func (f *activeTarget) ownSeries(samples promql.Vector) (own []labels.Labels) {
	unreported := 0
	self := newReport(f).series
	for _, sample := range samples {
		matches := true
		f.target.LabelsRange(func(l labels.Label) { matches = matches && sample.Metric.Get(l.Name) == l.Value })
		if !matches {
			continue
		}
		own = append(own, sample.Metric)
		switch i := slices.IndexFunc(self, func(k cacheEntry) bool { return labels.Equal(k.labels, sample.Metric) }); {
		case i < 0:
			unreported++
		case reports[i].name == reportKept:
			unreported -= int(sample.F)
		}
	}
	if unreported > 0 {
		return nil
	}
	return own
}

// markInherited stores stale markers for the inherited series that this loop does not scrape, timestamped before its
// first scrape.
func (l *loop) markInherited(ctx context.Context, series []labels.Labels) {
	live := make(map[uint64]bool, len(l.cache.series))
	for _, k := range l.cache.series {
		live[k.hash] = live[k.hash] || k.tracked
	}
	for i := range l.report.series {
		live[l.report.series[i].hash] = true
	}
	var gone []*cacheEntry
	for _, ls := range series {
		if !live[ls.Hash()] {
			gone = append(gone, &cacheEntry{labels: ls})
		}
	}
	if len(gone) == 0 {
		return
	}
	to := l.s.c.Storage.Appender(ctx, target.Slot{})
	markStale(to, gone, l.firstAt)
	l.s.goMarkStale(func() { l.commitMarkers(ctx, to) })
}

// takeInherited returns the inherited series, if they have arrived and the loop has not used them.
func (l *loop) takeInherited() (entries []*cacheEntry) {
	select {
	case series := <-l.inherited:
		for _, ls := range series {
			entries = append(entries, &cacheEntry{labels: ls})
		}
	default:
	}
	return entries
}
