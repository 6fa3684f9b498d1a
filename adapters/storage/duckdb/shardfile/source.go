package shardfile

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Place is the sort key of a series in a file: the metric ID in the upper half and the series ID in the lower.
type Place = int64

// placeSQL is the Place of a row.
const placeSQL = "(metric_id << 32) + series_id"

// PlaceOf returns the place of a series.
func PlaceOf(metric catalog.MetricID, series catalog.SeriesID) Place {
	return int64(metric)<<32 | int64(series)
}

// SeriesAt returns the series of a place.
func SeriesAt(p Place) catalog.SeriesID { return catalog.SeriesID(uint32(p)) }

// MetricAt returns the metric of a place.
func MetricAt(p Place) catalog.MetricID { return catalog.MetricID(metricAt(p)) }

func metricAt(p Place) int64 { return p >> 32 }

// Source reads samples from some runs of a shard, without those that masks remove. Chunk.Of is the Place of the series.
type Source struct {
	Shard   shard.ID
	Catalog string // of the head
	Runs    []Run
	// Where selects series, and Args are its parameters. It may be empty.
	Where string
	Args  []any
	// Stream runs a statement on the head, as engine.Conn.Stream does.
	Stream func(ctx context.Context, text string, args []any, use func(engine.DataChunk) error) error
	Sealed SealedStream
}

// SealedStream runs a statement on one sealed file, which is attached under its Catalog meanwhile.
type SealedStream func(
	ctx context.Context, file *Sealed, text string, args []any, use func(engine.DataChunk) error,
) error

// RunsIn returns those of runs that may have samples in s, up to a generation.
func RunsIn(runs []Run, s metric.Interval, generation int64) []Run {
	return slices.DeleteFunc(slices.Clone(runs), func(r Run) bool {
		return r.From > s.To || r.To < s.From || r.Gen > generation
	})
}

// RunsOutside returns those of runs whose windows overlap none of spans, which are sorted and disjoint. It also omits
// the runs that overlap an omitted one, since compacting them could change the log order.
func RunsOutside(runs []Run, spans metric.Intervals) []Run {
	if len(spans) == 0 {
		return runs
	}
	var omitted metric.Intervals
	for _, w := range NewExtent(runs).windows {
		if spans.Overlaps(w.Span()) {
			omitted = append(omitted, w.Span())
		}
	}
	return slices.DeleteFunc(slices.Clone(runs), func(r Run) bool { return omitted.Overlaps(r.span()) })
}

// and returns the source with a further condition.
func (s Source) and(condition string) Source {
	s.Where = cmp.Or(s.Where, "true") + " AND " + condition
	return s
}

// sourceTable is the part of a source that one statement reads: the runs of one form in one file.
type sourceTable struct {
	FileRuns
	form Form
	from string // the table and the condition, which also selects the runs between these
}

func (s Source) tables() (all []sourceTable) {
	for _, f := range ByFile(s.Runs) {
		database := s.Catalog
		if f.File != nil {
			database = f.File.Catalog(s.Shard)
		}
		for _, form := range formsOf(f.Runs) {
			runs := slices.DeleteFunc(slices.Clone(f.Runs), func(r Run) bool { return r.Form != form })
			oldest, newest, span := runs[0].Gen, runs[0].Gen, runs[0].span()
			for _, r := range runs {
				oldest, newest, span = min(oldest, r.Gen), max(newest, r.Gen), span.Hull(r.span())
			}
			within := fmt.Sprintf("gen >= %d AND gen <= %d AND since >= %d AND until <= %d",
				oldest, newest, span.From, span.To)
			all = append(all, sourceTable{
				FileRuns: FileRuns{File: f.File, Runs: runs}, form: form,
				from: " FROM " + form.Table(database) + " WHERE " + s.and(within).Where,
			})
		}
	}
	return all
}

// stream runs a statement with the source's parameters on the file of a table.
func (s Source) stream(ctx context.Context, t sourceTable, text string, use func(engine.DataChunk) error) error {
	if t.File != nil {
		return s.Sealed(ctx, t.File, text, s.Args, use)
	}
	return s.Stream(ctx, text, s.Args, use)
}

func keyed(runs []Run) map[runKey]*Run {
	byKey := make(map[runKey]*Run, len(runs))
	for i := range runs {
		byKey[runs[i].key()] = &runs[i]
	}
	return byKey
}

// Each calls use with every chunk, in any order. A chunk is valid until use returns, which must run no statement.
func (s Source) Each(ctx context.Context, use func(*Chunk) error) error {
	for _, t := range s.tables() {
		wanted := keyed(t.Runs)
		err := s.stream(ctx, t, "SELECT "+placeSQL+", "+t.form.Columns()+t.from, t.form.Scanner(func(p *Chunk) error {
			p.file = t.File
			if r := wanted[p.run()]; r == nil || r.Hides(p.Of) {
				return nil
			}
			return use(p)
		}))
		if err != nil {
			return err
		}
	}
	return nil
}

const (
	// partSamplesMax bounds the samples of a part, unless one series has more in one window. A series counts as
	// seriesSamples more.
	partSamplesMax = 1 << 21
	seriesSamples  = 64
)

// Parts divides the source into parts that fit into memory, ascending by series, then by time. The chunks of a series
// and window are in one part. It also returns the number of series. A part may span metrics: a statement costs more
// than the samples of a small one.
func (s Source) Parts(ctx context.Context) (parts []Source, series int64, err error) {
	var first, last Place
	samples := int64(0)
	err = s.eachCount(ctx, func(place Place, count int64) {
		if series == 0 || place != last {
			series++
			if samples == 0 || samples+count+seriesSamples > partSamplesMax {
				parts = append(parts, s.between(first, last, samples)...)
				first, samples = place, 0
			}
		}
		last, samples = place, samples+count+seriesSamples
	})
	return append(parts, s.between(first, last, samples)...), series, err
}

// eachCount calls use for each series, ascending, with a bound of its samples. A single table is streamed. The series
// of several are added up in memory.
func (s Source) eachCount(ctx context.Context, use func(Place, int64)) error {
	tables, sums := s.tables(), map[Place]int64{}
	add := use
	if len(tables) > 1 {
		add = func(place Place, count int64) { sums[place] += count }
	}
	for _, t := range tables {
		text := "SELECT " + placeSQL + " AS place, " + t.form.countSQL() + t.from + " GROUP BY place ORDER BY place"
		err := s.stream(ctx, t, text, func(chunk engine.DataChunk) error {
			counts := chunk.Int64s(1)
			for row, place := range chunk.Int64s(0) {
				add(place, counts[row])
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	for _, place := range slices.Sorted(maps.Keys(sums)) {
		use(place, sums[place])
	}
	return nil
}

// between returns the parts for a range of series with the given number of samples.
func (s Source) between(first, last Place, samples int64) (parts []Source) {
	switch {
	case samples == 0:
		return nil
	case metricAt(first) == metricAt(last): // DuckDB skips blocks by plain comparisons only.
		s = s.and(fmt.Sprintf("metric_id = %d AND series_id BETWEEN %d AND %d",
			metricAt(first), SeriesAt(first), SeriesAt(last)))
	default:
		s = s.and(fmt.Sprintf("metric_id BETWEEN %d AND %d AND %s BETWEEN %d AND %d",
			metricAt(first), metricAt(last), placeSQL, first, last))
	}
	if samples <= partSamplesMax || first != last {
		return []Source{s}
	}
	for _, w := range NewExtent(s.Runs).windows {
		part := s
		part.Runs = RunsIn(s.Runs, w.Span(), math.MaxInt64)
		parts = append(parts, part)
	}
	return parts
}

// Series reads all chunks, and returns those of each series, ascending by place.
func (s Source) Series(ctx context.Context) (series [][]Chunk, err error) {
	var all []Chunk
	err = s.Each(ctx, func(p *Chunk) error {
		p.Data = slices.Clone(p.Data)
		all = append(all, *p)
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b Chunk) int { return cmp.Compare(a.Of, b.Of) })
	return groupAdjacent(all, func(p *Chunk) int64 { return p.Of }), nil
}

// InOrder reads all chunks, and then calls use with their samples by series, as Sorter.Each does.
func (s Source) InOrder(ctx context.Context, use func(Place, chunk.Samples) error) error {
	series, err := s.Series(ctx)
	var sorter Sorter
	for i := 0; i < len(series) && err == nil; i++ {
		err = sorter.Each(series[i], func(some chunk.Samples) error { return use(series[i][0].Of, some) })
	}
	return err
}

// groupAdjacent splits chunks wherever their key changes.
func groupAdjacent[K comparable](chunks []Chunk, key func(*Chunk) K) (groups [][]Chunk) {
	for len(chunks) > 0 {
		n := 1
		for n < len(chunks) && key(&chunks[n]) == key(&chunks[0]) {
			n++
		}
		groups, chunks = append(groups, chunks[:n]), chunks[n:]
	}
	return groups
}

// Newest is the newest sample of a series, and the last of its time in the log.
type Newest struct {
	memtable.Point
	gen, row int64
}

// Newest returns the newest sample in spans, ascending and disjoint, of each of series, ascending, that has one. It
// reads ever more windows from the end, and old ones only for series that have no later samples.
func (s Source) Newest(
	ctx context.Context, metrics []catalog.MetricID, series []catalog.SeriesID, spans metric.Intervals,
) (map[catalog.SeriesID]Newest, error) {
	found := map[catalog.SeriesID]Newest{}
	windows, left := NewExtent(s.Runs).windows, slices.Clone(series)
	for n := 1; len(windows) > 0 && len(left) > 0; n *= 2 {
		first := max(0, len(windows)-n)
		part := s.within(windows[first].Span().Hull(windows[len(windows)-1].Span())).Of(metrics, left)
		if err := part.addNewest(ctx, spans, found); err != nil {
			return nil, err
		}
		windows = windows[:first]
		left = slices.DeleteFunc(left, func(id catalog.SeriesID) bool {
			_, has := found[id]
			return has
		})
	}
	return found, nil
}

func (s Source) addNewest(ctx context.Context, spans metric.Intervals, found map[catalog.SeriesID]Newest) error {
	var scratch chunk.Samples
	return s.Each(ctx, func(p *Chunk) error {
		if old, has := found[SeriesAt(p.Of)]; has && p.To < old.At || !spans.Overlaps(p.Interval) {
			return nil
		}
		all, err := p.Samples(&scratch)
		for _, span := range spans {
			in := all.Between(span.From, span.To)
			if in.Len() == 0 {
				continue
			}
			n := Newest{memtable.Point{At: in.Times[in.Len()-1], Value: in.Values[in.Len()-1]}, p.Gen, p.Row}
			if old, has := found[SeriesAt(p.Of)]; !has ||
				cmp.Or(cmp.Compare(n.At, old.At), compareLog(p, &Chunk{Gen: old.gen, Row: old.row})) > 0 {
				found[SeriesAt(p.Of)] = n
			}
		}
		return err
	})
}
