package parquet

import (
	"math"

	pq "github.com/apache/arrow-go/v18/parquet"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// The three files of a part, all ascending by metric, series key and time:
//
//	samples  metric, tags, time, value, mark
//	hours    metric, tags, time, ROLLUP
//	series   metric, tags, key, first_time, last_time, samples_row, samples, hours_row, hours, ROLLUP,
//	         newest_time, newest_value, outline
//	ROLLUP = count, sum, sum_error, min, max
//
// docs/archive.md describes the columns. decode.go reads them.

const hourMicros = 3_600_000_000

func hourOf(at int64) int64 { return at - (at%hourMicros+hourMicros)%hourMicros }

// rows are the row numbers from from to to, exclusive.
type rows struct{ from, to int64 }

func (r rows) len() int { return int(r.to - r.from) }

// piece describes the samples of one series in one part. It is a row of the series file.
type piece struct {
	position
	first, last    int64 // times
	samples, hours rows
	total          aggregate.Partial // of the finite samples
	newest         point             // the last of them, if there is any
	outline        string            // see outlineColumn
}

func (p *piece) day() archive.Day { return archive.DayOf(metric.Timestamp(p.first)) }

// times returns the interval from the first to the last sample.
func (p *piece) times() metric.Interval { return metric.Interval{From: p.first, To: p.last} }

// hasOtherValues reports whether some samples are not finite.
func (p *piece) hasOtherValues() bool { return int64(p.total.Count()) < p.samples.to-p.samples.from }

type point struct {
	at    int64
	value float64
}

// names are the columns that identify a series.
type names struct{ metric, tags *texts }

func newNames() names { return names{&texts{name: "metric", ascending: true}, &texts{name: "tags"}} }

func (n names) add(name, tags string, rows int) {
	n.metric.add(name, rows)
	n.tags.add(tags, rows)
}

// rollups are the columns of an aggregate.Partial.
type rollups struct {
	count                   *numbers[int64]
	sum, sumError, min, max *numbers[float64]
}

func newRollups() rollups {
	optional := pq.Repetitions.Optional
	return rollups{
		integers("count", pq.Repetitions.Required),
		floats("sum", optional), floats("sum_error", optional), floats("min", optional), floats("max", optional),
	}
}

func (r rollups) add(p aggregate.Partial) {
	parts, some := p.Parts(), p.Count() > 0
	if sum := parts.Sum + parts.Compensation; metric.IsFinite(sum) { // so that sum alone is correctly rounded
		parts.Sum, parts.Compensation = sum, parts.Sum-sum+parts.Compensation
	}
	r.count.add(int64(parts.Count))
	r.sum.addIf(some, parts.Sum)
	r.sumError.addIf(some, parts.Compensation)
	r.min.addIf(some, parts.Min)
	r.max.addIf(some, parts.Max)
}

// partBuilder encodes the files of a part in memory.
type partBuilder struct {
	samples, hours *table
	sampleNames    names
	sampleTimes    *numbers[int64]
	values         *numbers[float64]
	marks          *numbers[int64]
	hourNames      names
	hourTimes      *numbers[int64]
	hourRollups    rollups

	pieces   []piece
	tags     []string // of each piece
	keyBytes int
	hour     aggregate.Partial  // of the last piece's last hour
	outliner rangefunc.Outliner // of the last piece
	digest   digest
}

func newPartBuilder() *partBuilder {
	required, optional := pq.Repetitions.Required, pq.Repetitions.Optional
	b := &partBuilder{
		sampleNames: newNames(), sampleTimes: timestamps("time", required), values: floats("value", optional),
		marks: integers("mark", optional), hourNames: newNames(), hourTimes: timestamps("time", required),
		hourRollups: newRollups(),
	}
	r := b.hourRollups
	b.samples = newTable(b.sampleNames.metric, b.sampleNames.tags, b.sampleTimes, b.values, b.marks)
	b.hours = newTable(b.hourNames.metric, b.hourNames.tags, b.hourTimes, r.count, r.sum, r.sumError, r.min, r.max)
	return b
}

// begin starts the piece of a series whose first sample is at a time.
func (b *partBuilder) begin(where position, tags metric.Tags, at int64) error {
	if err := b.endPiece(); err != nil {
		return err
	}
	b.pieces = append(b.pieces, piece{
		position: where, first: at, last: at,
		samples: rows{b.samples.rows, b.samples.rows}, hours: rows{b.hours.rows, b.hours.rows},
	})
	b.tags = append(b.tags, encodeTags(tags))
	b.keyBytes += len(where.Key)
	return nil
}

// add appends samples to the last piece. They must be of one hour, and fit into the row group.
func (b *partBuilder) add(times []int64, values []float64) error {
	p := &b.pieces[len(b.pieces)-1]
	if hourOf(times[0]) != hourOf(p.last) {
		if err := b.endHour(); err != nil {
			return err
		}
	}
	for i, v := range values {
		finite := metric.IsFinite(v)
		b.values.addIf(finite, v)
		b.marks.addIf(!finite, int64(math.Float64bits(v)))
		if finite {
			p.newest = point{times[i], v}
		}
	}
	b.sampleNames.add(p.Metric, b.tags[len(b.tags)-1], len(times))
	b.sampleTimes.add(times...)
	b.hour.AddAll(values)
	b.outliner.Add(times, values)
	b.digest.add(times, values)
	p.last = times[len(times)-1]
	p.samples.to += int64(len(times))
	return b.samples.added(len(times))
}

func (b *partBuilder) endPiece() error {
	err := b.endHour()
	if outline, ok := b.outliner.Outline(); ok {
		b.pieces[len(b.pieces)-1].setOutline(outline)
	}
	b.outliner = rangefunc.Outliner{}
	return err
}

func (b *partBuilder) endHour() error {
	if b.hour.Count() == 0 {
		return nil
	}
	p := &b.pieces[len(b.pieces)-1]
	b.hourNames.add(p.Metric, b.tags[len(b.tags)-1], 1)
	b.hourTimes.add(hourOf(p.last))
	b.hourRollups.add(b.hour)
	p.total.Merge(b.hour)
	p.hours.to++
	b.hour = aggregate.Partial{}
	return b.hours.added(1)
}

// partFiles are the contents of a part's objects.
type partFiles struct{ samples, hours, series []byte }

func (b *partBuilder) finish() (files partFiles, err error) {
	if err := b.endPiece(); err != nil {
		return files, err
	}
	if files.samples, err = b.samples.finish(); err != nil {
		return files, err
	}
	if files.hours, err = b.hours.finish(); err != nil {
		return files, err
	}
	files.series, err = b.seriesFile()
	return files, err
}

func (b *partBuilder) seriesFile() ([]byte, error) {
	required, optional := pq.Repetitions.Required, pq.Repetitions.Optional
	n, key, r := newNames(), &texts{name: "key"}, newRollups()
	first, last := timestamps("first_time", required), timestamps("last_time", required)
	samplesRow, samples := integers("samples_row", required), integers("samples", required)
	hoursRow, hours := integers("hours_row", required), integers("hours", required)
	newestTime, newestValue := timestamps("newest_time", optional), floats("newest_value", optional)
	outline := &texts{name: outlineColumn}
	t := newTable(n.metric, n.tags, key, first, last, samplesRow, samples, hoursRow, hours,
		r.count, r.sum, r.sumError, r.min, r.max, newestTime, newestValue, outline)
	for i, p := range b.pieces {
		n.add(p.Metric, b.tags[i], 1)
		key.add(p.Key, 1)
		first.add(p.first)
		last.add(p.last)
		samplesRow.add(p.samples.from)
		samples.add(p.samples.to - p.samples.from)
		hoursRow.add(p.hours.from)
		hours.add(p.hours.to - p.hours.from)
		r.add(p.total)
		newestTime.addIf(p.total.Count() > 0, p.newest.at)
		newestValue.addIf(p.total.Count() > 0, p.newest.value)
		// An outline omits stale markers. One at the edge of a part may share its millisecond with a sample of the next.
		if p.hasOtherValues() && (i == 0 || i == len(b.pieces)-1) {
			p.outline = ""
		}
		outline.add(p.outline, 1)
		if err := t.added(1); err != nil {
			return nil, err
		}
	}
	return t.finish()
}
