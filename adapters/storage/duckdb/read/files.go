package read

import (
	"context"
	"math"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// A query reads the heads of all its shards with one statement, and then each sealed file with one of its own. So a
// connection never needs more than one sealed file attached, however long the range is.

// From names the files of a statement: the heads of Shards, ascending, or one sealed file of the only shard.
type From struct {
	Shards []Shard
	Sealed *shardfile.Sealed
}

// fileParts is what one statement reads of selections.
type fileParts struct {
	From
	parts []selection // with one span each
	of    []int       // the index of each part's selection
	// masked has the runs of the sealed file from which series of the parts may be removed.
	masked []shardfile.Run
	last   int // in masked
}

func (f *fileParts) add(p *selection, of int, span metric.Interval) {
	part := *p
	part.spans = metric.Intervals{span}
	f.parts, f.of = append(f.parts, part), append(f.of, of)
	if n := len(f.Shards); n == 0 || f.Shards[n-1] != p.shard {
		f.Shards = append(f.Shards, p.shard)
	}
}

// catalog names the file of a part in a statement.
func (f *fileParts) catalog(p *selection) string {
	if f.Sealed != nil {
		return f.Sealed.Catalog(p.shard.ID())
	}
	return p.shard.Catalog()
}

// hides reports whether a mask removes a row, given its series, its generation and a time in its window.
func (f *fileParts) hides(p *selection, id catalog.SeriesID, gen, at int64) bool {
	for range f.masked { // The rows of a run are adjacent, so the search begins where the last one ended.
		r := &f.masked[f.last]
		if r.Gen == gen && r.Covers(at) {
			return r.Hides(shardfile.PlaceOf(p.metric, id))
		}
		f.last = (f.last + 1) % len(f.masked)
	}
	return false
}

// metricIDs returns the metrics whose series the selection has.
func (p *selection) metricIDs() []catalog.MetricID {
	if len(p.metrics.ids) > 0 {
		return p.metrics.ids
	}
	return []catalog.MetricID{p.metric}
}

// sealedParts collects what selections need of each sealed file.
type sealedParts struct {
	files []*fileParts
	index map[sealedKey]*fileParts
}

type sealedKey struct {
	shard Shard
	file  shard.SealedFile
}

// add adds a span of the selection with the index of. The rows that it needs describe samples in covered.
func (s *sealedParts) add(p *selection, of int, span, covered metric.Interval) {
	for _, in := range p.extent.SealedIn(covered, p.metricIDs()) {
		if in.File.SeriesIn.To < int64(p.ids[0]) {
			continue
		}
		key := sealedKey{p.shard, in.File.SealedFile}
		f := s.index[key]
		if f == nil {
			f = &fileParts{From: From{Sealed: in.File}}
			if s.index == nil {
				s.index = map[sealedKey]*fileParts{}
			}
			s.index[key] = f
			s.files = append(s.files, f)
		}
		f.add(p, of, span)
		// A statement returns the rows of whole windows, also of runs that have no sample in the span.
		f.masked = append(f.masked, p.extent.MaskedIn(in.File, span, p.metric)...)
	}
}

// rollupFiles returns the statements that read the rollups of selections, which are ascending by shard.
func rollupFiles(selections []selection) []*fileParts {
	var heads fileParts
	var sealed sealedParts
	for i := range selections {
		p := &selections[i]
		for _, span := range p.spans {
			buckets := metric.Interval{From: span.From, To: endOfHour(span.To)}
			if p.extent.HeadHas(buckets) {
				heads.add(p, i, span)
			}
			sealed.add(p, i, span, buckets)
		}
	}
	if len(heads.parts) == 0 {
		return sealed.files
	}
	return append(sealed.files, &heads)
}

// endOfHour returns the last instant of the hour with a time.
func endOfHour(at int64) int64 {
	return min(shardfile.FloorTo(at, shardfile.HourMicros), math.MaxInt64-shardfile.HourMicros) +
		shardfile.HourMicros - 1
}

// readRollups reads the rollups of the finder's selections in a table. The rows have rollupKeys, and then columns. use
// must pass each to findRollup.
func (f *finder) readRollups(
	ctx context.Context, files Files, t table, columns string, use func(engine.DataChunk) error,
) error {
	for _, f.file = range rollupFiles(f.selections) {
		text := func() (string, []any) { return f.file.rollupsSQL(t, columns) }
		if err := files.Stream(ctx, f.file.From, text, use); err != nil {
			return err
		}
	}
	return nil
}

func (f *fileParts) rollupsSQL(t table, columns string) (text string, args []any) {
	var a parameters
	filter := chooseSeriesFilter(f.parts)
	members := make([]string, len(f.parts))
	for i := range f.parts {
		p := &f.parts[i]
		members[i] = "SELECT series_id + " + a.bind(seriesNumber(f.of[i], 0)) + ", gen, bucket, " + columns +
			" FROM " + f.catalog(p) + "." + t.name + " WHERE " + a.where(p, filter) +
			" AND bucket >= " + a.bind(p.spans[0].From) + " AND bucket <= " + a.bind(p.spans[0].To)
	}
	return union(members), a
}
