package duckdb

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// visitor receives the samples of series, one series after the other.
type visitor interface {
	// begin begins a series that has samples. key reads its key, which is valid until the next call.
	begin(id catalog.SeriesID, key func() ([]byte, error)) error
	// add receives the next samples: by time, ties in log order.
	add(points []memtable.Point) error
}

// walker passes pinned content to a visitor: rows up to the durable generation, series by series in the order of the
// files, merged with the samples in memory, which are all later in the log.
type walker struct {
	replica *replica
	pinned  *memtable.Pinned
	to      visitor

	spans   metric.Intervals
	visited map[catalog.SeriesID]bool // those of the catalog

	current catalog.SeriesID  // the series being read
	metric  catalog.MetricID  // its metric
	open    bool              // current is set
	begun   bool              // the visitor knows it
	same    []memtable.Point  // its pending rows with one timestamp
	recent  []memtable.Point  // its pending memtable samples
	effects []memtable.Effect // the effects of recent, or nil
	ready   []memtable.Point  // not yet passed to the visitor
	scratch []memtable.Point

	readKeys func() (map[catalog.SeriesID]string, error) // of the evicted series in the current part
	evicted  map[catalog.SeriesID]string                 // its result, or nil
	key      []byte
	err      error // the first one from the visitor
}

// readyMax is the number of samples from which they are passed to the visitor.
const readyMax = 1 << 10

// walk passes the samples of a source, and those in memory that lie in spans. The source must have all rows that its
// series have in spans. inMemory selects the metrics of the series that have none.
func (w *walker) walk(
	ctx context.Context, source shardfile.Source, spans metric.Intervals, inMemory func(catalog.MetricID) bool,
) error {
	w.spans, w.visited = spans, map[catalog.SeriesID]bool{}
	parts, _, err := source.Parts(ctx)
	for i := 0; i < len(parts) && err == nil; i++ {
		err = w.walkPart(ctx, parts[i])
	}
	if err != nil {
		return err
	}
	w.finish()
	list := w.pinned.Series()
	for id := range w.pinned.InMemory() {
		if !w.visited[id] && inMemory(list.MetricOf(id)) && w.err == nil {
			w.begin(shardfile.PlaceOf(list.MetricOf(id), id))
			w.finish()
		}
	}
	return cmp.Or(w.err, ctx.Err())
}

func (w *walker) walkPart(ctx context.Context, part shardfile.Source) error {
	series, err := part.Series(ctx)
	if err != nil {
		return err
	}
	var evicted []catalog.SeriesID
	if w.open { // Its last rows are still pending.
		evicted = append(evicted, w.current)
	}
	for _, chunks := range series {
		evicted = append(evicted, shardfile.SeriesAt(chunks[0].Of))
	}
	evicted = slices.DeleteFunc(evicted, w.pinned.Series().Has)
	w.evicted = nil
	w.readKeys = func() (map[catalog.SeriesID]string, error) {
		return w.replica.sourceOf(nil).Keys(ctx, w.replica.head.Format(), evicted)
	}
	var sorter shardfile.Sorter
	for i := 0; i < len(series) && err == nil; i++ {
		at := series[i][0].Of
		// All samples of a removed series are deleted or expired.
		if w.pinned.HasEvicted() || w.pinned.Series().Has(shardfile.SeriesAt(at)) {
			err = sorter.Each(series[i], func(s chunk.Samples) error { return w.rows(at, s) })
		}
	}
	return err
}

// keyOfCurrent returns the key of the current series.
func (w *walker) keyOfCurrent() (_ []byte, err error) {
	if list := w.pinned.Series(); list.Has(w.current) {
		w.key = list.AppendKey(w.key[:0], w.current)
		return w.key, nil
	}
	if w.evicted == nil {
		if w.evicted, err = w.readKeys(); err != nil {
			return nil, err
		}
	}
	key, known := w.evicted[w.current]
	if !known { // It has expired since the pin.
		return nil, errPinLost
	}
	w.key = append(w.key[:0], key...)
	return w.key, nil
}

// begin finishes the current series, and begins another.
func (w *walker) begin(series shardfile.Place) {
	w.finish()
	w.current, w.metric = shardfile.SeriesAt(series), shardfile.MetricAt(series)
	w.open, w.begun = true, false
	if w.pinned.Series().Has(w.current) {
		w.visited[w.current] = true
	}
	points, effects := w.pinned.Resolved(w.current)
	w.recent, w.effects = nil, nil
	for i, p := range points {
		if !w.spans.Contains(p.At) {
			continue
		}
		w.recent = append(w.recent, p)
		if effects != nil {
			w.effects = append(w.effects, effects[i])
		}
	}
}

// rows adds the next samples of the files.
func (w *walker) rows(series shardfile.Place, s chunk.Samples) error {
	if !w.open || shardfile.SeriesAt(series) != w.current {
		w.begin(series)
	}
	for i, at := range s.Times {
		if w.pinned.Hides(w.metric, w.current, at) {
			continue
		}
		if len(w.same) > 0 && w.same[0].At != at {
			w.addSame()
		}
		w.same = append(w.same, memtable.Point{At: at, Value: s.Values[i]})
	}
	return w.err
}

// addSame adds the memtable samples before the pending timestamp, and then the rows and memtable samples at it.
func (w *walker) addSame() {
	if len(w.same) == 0 {
		return
	}
	at := w.same[0].At
	n := 0
	for n < len(w.recent) && w.recent[n].At < at {
		n++
	}
	w.add(w.take(n))
	for n = 0; n < len(w.recent) && w.recent[n].At == at; {
		n++
	}
	if n == 0 {
		w.add(w.same)
	} else {
		effects := w.effects
		w.scratch = memtable.Overlay(w.scratch, w.same, w.take(n), effects)
		w.add(w.scratch)
	}
	w.same = w.same[:0]
}

// take removes and returns the first n samples in memory.
func (w *walker) take(n int) []memtable.Point {
	taken := w.recent[:n]
	w.recent = w.recent[n:]
	if w.effects != nil {
		w.effects = w.effects[n:]
	}
	return taken
}

func (w *walker) add(points []memtable.Point) {
	w.ready = append(w.ready, points...)
	if len(w.ready) >= readyMax {
		w.pass()
	}
}

// pass passes the ready samples to the visitor.
func (w *walker) pass() {
	if len(w.ready) > 0 && !w.begun && w.err == nil {
		w.begun = true
		w.err = w.to.begin(w.current, w.keyOfCurrent)
	}
	if len(w.ready) > 0 && w.err == nil {
		w.err = w.to.add(w.ready)
	}
	w.ready = w.ready[:0]
}

// finish completes the current series.
func (w *walker) finish() {
	if !w.open {
		return
	}
	w.addSame()
	w.add(w.recent)
	w.pass()
	w.open = false
}

// anyMetric selects all metrics.
func anyMetric(catalog.MetricID) bool { return true }
