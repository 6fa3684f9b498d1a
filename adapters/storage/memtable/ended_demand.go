package memtable

import (
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	hourMicros = 60 * minuteMicros
	// requestsMax bounds the separate ranges that a demand remembers.
	requestsMax = 16
	// skippedMax is how many queries do without a lookup of their metric, once that has not fit into the cache.
	skippedMax = 256
)

// demands has the demand of each metric whose evicted series were queried. It is safe for concurrent use.
type demands struct {
	mu  sync.Mutex
	all map[catalog.MetricID]*demand
}

func (d *demands) of(id catalog.MetricID) *demand {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all == nil {
		d.all = map[catalog.MetricID]*demand{}
	}
	if d.all[id] == nil {
		d.all[id] = &demand{}
	}
	return d.all[id]
}

// keepOnly forgets the metrics that a list lacks.
func (d *demands) keepOnly(list catalog.List) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.all, func(id catalog.MetricID, _ *demand) bool { return !list.HasMetric(id) })
}

// demand decides for which times the evicted series of one metric are read into the cache, and when. Costs are counted
// in hours of history. It is safe for concurrent use.
type demand struct {
	mu          sync.Mutex
	version     uint64           // the newest catalog.Evicted.Version that a query has seen
	requested   metric.Intervals // by the queries of that version
	earlier     metric.Intervals // by those of the version before
	missedHours int64            // that queries have scanned for themselves since the last reading
	running     *reading

	tooManyHours int64 // of a reading that the cache could not keep
	skipsLeft    int   // until that many are tried again
}

// reading is one attempt to read the evicted series of a metric into the cache.
type reading struct {
	of        *demand
	evicted   catalog.Evicted
	lifetimes metric.Intervals
	done      chan struct{}
	found     *EvictedLookup // once it is done; nil if it has failed
}

// readingPlan tells a query that the cache does not serve what to do. If both fields are nil, it scans for itself.
type readingPlan struct {
	running *reading // wait for that of another query
	own     *reading // carry this one out, and end it
}

// plan records a query of lifetimes, for a metric with the summary e and the cached lookup known, which may be nil.
//
// A first query reads only what it selects. A reading is due once such queries have scanned half as many hours as the
// reading would, so that it never costs much more than they have. An outdated lookup is renewed by the first query,
// since that needs few keys.
func (d *demand) plan(e catalog.Evicted, lifetimes metric.Interval, known *EvictedLookup) readingPlan {
	d.mu.Lock()
	defer d.mu.Unlock()
	if e.Version < d.version {
		return readingPlan{}
	}
	if e.Version > d.version {
		d.version, d.earlier, d.requested = e.Version, d.requested, nil
	}
	wanted := wholeHours(e, lifetimes)
	hours, isServed := hoursIn(e, wanted), known.serves(e, lifetimes)
	if !isServed && d.skipsLeft > 0 && hours >= d.tooManyHours {
		d.skipsLeft--
		return readingPlan{}
	}
	if !d.requested.Covers(wanted) && len(d.requested) < requestsMax {
		d.requested = metric.Coalesce(append(slices.Clone(d.requested), wanted), 1)
	}
	switch {
	case isServed:
		return readingPlan{}
	case d.running != nil && d.running.evicted.Version == e.Version && d.running.lifetimes.Covers(lifetimes):
		return readingPlan{running: d.running}
	case d.running != nil:
		return readingPlan{}
	}
	all := metric.Coalesce(slices.Concat(d.earlier, d.requested, metric.Intervals{wanted}), 1)
	allHours := hoursIn(e, all...)
	isRenewal := known != nil && known.evicted.Version < e.Version && known.lifetimes.Covers(lifetimes)
	isDue := isRenewal || 2*d.missedHours >= allHours
	mayFit := d.skipsLeft == 0 || allHours < d.tooManyHours
	if !mayFit {
		d.skipsLeft--
	}
	if !isDue || !mayFit {
		d.missedHours += hours
		return readingPlan{}
	}
	d.missedHours = 0
	d.running = &reading{of: d, evicted: e, lifetimes: all, done: make(chan struct{})}
	return readingPlan{own: d.running}
}

// end publishes the result of a reading, which is nil if it has failed. isFull says that the cache had no room for it.
func (r *reading) end(found *EvictedLookup, isFull bool) {
	d := r.of
	d.mu.Lock()
	defer d.mu.Unlock()
	if isFull {
		d.tooManyHours, d.skipsLeft = hoursIn(r.evicted, r.lifetimes...), skippedMax
		d.earlier, d.requested = nil, nil // The shorter ones among them may fit.
	}
	d.running, r.found = nil, found
	close(r.done)
}

// wholeHours widens lifetimes to whole hours, and to all times beyond the newest samples of the series.
func wholeHours(e catalog.Evicted, lifetimes metric.Interval) metric.Interval {
	wide := metric.Interval{From: math.MinInt64, To: math.MaxInt64}
	if lifetimes.From > e.Oldest {
		wide.From = startOfHour(lifetimes.From)
	}
	if lifetimes.To < e.Newest {
		wide.To = startOfHour(lifetimes.To) + hourMicros - 1
	}
	return wide
}

func startOfHour(at int64) int64 { return at - (at%hourMicros+hourMicros)%hourMicros }

// hoursIn returns how many hours of the newest samples of the series lie in spans, and at least one for each span.
func hoursIn(e catalog.Evicted, spans ...metric.Interval) (hours int64) {
	for _, span := range spans {
		hours++
		if inside := span.Intersect(metric.Interval{From: e.Oldest, To: e.Newest}); !inside.IsEmpty() {
			hours += inside.To/hourMicros - inside.From/hourMicros
		}
	}
	return hours
}
