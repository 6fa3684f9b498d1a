package shardfile

import (
	"bytes"
	"cmp"
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Durations in microseconds. Buckets and windows are aligned to 1970-01-01T00:00:00Z, so a bucket lies in one window.
const (
	MinuteMicros = int64(60_000_000)
	HourMicros   = 60 * MinuteMicros
	DayMicros    = 24 * HourMicros
)

// Run describes samples that one flush or compaction wrote together. They belong to one window, and are sorted by
// metric, series, time and log order.
type Run struct {
	Gen      int64 // the generation in all of its rows
	Day      int64 // start of the window, in days since 1970
	Days     int64 // width of the window: a power of two; Day is a multiple of it
	Rows     int64 // number of samples
	From, To int64 // times of the first and the last sample
	Form     Form
	Rollups
	Metrics []int64 // of a run without hours, ascending, see LoadMetrics and SealedMetrics; nil means any

	File  *Sealed // nil: the head
	Masks []*Mask // of a sealed run, whose Rows is then a bound
}

// Rollups says which rollups a run has. Minutes implies Hours.
type Rollups struct{ Hours, Minutes bool }

// The encoding of Rollups in the table runs. Only runs AsChunks can have rolledUpNone, and they add formStep.
const (
	rolledUpHours = iota
	rolledUpMinutes
	rolledUpNone
	formStep
)

func (r Rollups) number() int64 {
	switch {
	case r.Minutes:
		return rolledUpMinutes
	case r.Hours:
		return rolledUpHours
	}
	return rolledUpNone
}

// span returns the run's window.
func (r Run) span() metric.Interval { return r.Window().Span() }

// Covers reports whether a time lies in the run's window.
func (r Run) Covers(at int64) bool { return r.span().Contains(at) }

// Window returns the days in which the run's samples lie.
func (r Run) Window() Window { return Window{r.Day, r.Days} }

// times returns the interval from the first to the last sample.
func (r Run) times() metric.Interval { return metric.Interval{From: r.From, To: r.To} }

const (
	// windowsMax bounds the windows of one flush, besides single days of the present. If more days have samples,
	// windows are wider.
	windowsMax = 1024
	// sparseDays is the window width for samples spread thinly over many days. A run then holds enough of each series
	// to keep the overhead of storing and reading it low. sparseRowsMax bounds the samples expected in such a window.
	sparseDays    = 32
	sparseRowsMax = 1 << 20
	// sparseSpanMin is the minimum number of days with samples for wide windows.
	sparseSpanMin = 3
	// A window may span at most 1/retentionDivisor of the retention period, because expired samples stay in the file
	// until DuckDB can drop their rows together.
	retentionDivisor = 8
)

// layout says which windows the samples of a flush are written to.
type layout struct {
	days int64 // width of a window
	// narrow holds the start days of windows that are split into single days. These are the current window, since
	// queries for new samples use the cache, which holds whole windows, and the windows in which the file already has
	// single-day runs, since runs of different widths are not compacted together.
	narrow map[int64]bool
}

// layoutOf returns the layout for the samples of an extent in a file with the given runs. A wrong clock only causes
// other windows to be split.
func layoutOf(extent memtable.Extent, retention memtable.Retention, runs map[runKey]*Run, now int64) layout {
	l := layout{days: 1, narrow: map[int64]bool{}}
	if extent.Days >= sparseSpanMin && !isHourly(extent) &&
		int64(extent.Samples/extent.Days)*sparseDays <= sparseRowsMax {
		for l.days < sparseDays && 2*l.days*retentionDivisor*DayMicros <= extent.Newest-int64(retention.Newest()) {
			l.days *= 2
		}
		for _, r := range runs {
			if r.Days < l.days {
				l.narrow[FloorTo(r.Day, l.days)] = true
			}
		}
	}
	for extent.Days > windowsMax && (FloorTo(extent.Newest, l.days*DayMicros)-FloorTo(extent.Oldest,
		l.days*DayMicros))/(l.days*DayMicros) >= windowsMax {
		l.days, l.narrow = 2*l.days, map[int64]bool{}
	}
	if l.days <= windowsMax {
		l.narrow[FloorTo(now, l.days*DayMicros)/DayMicros] = true
	}
	return l
}

// window returns the window of points[0], and how many of points, ascending, lie in it.
func (l *layout) window(points []memtable.Point) (w Window, n int) {
	start, n := firstWindow(points, l.days*DayMicros)
	if l.narrow[start/DayMicros] {
		start, n = firstWindow(points, DayMicros)
		return Window{Day: start / DayMicros, Days: 1}, n
	}
	return Window{Day: start / DayMicros, Days: l.days}, n
}

// FloorTo returns the greatest multiple of width that is at or before at.
func FloorTo(at, width int64) int64 {
	rest := at % width
	if rest < 0 {
		rest += width
	}
	return at - rest
}

// LoadRuns reads the runs of a head and of its sealed files.
func LoadRuns(ctx context.Context, c *engine.Conn, database string) ([]Run, error) {
	runs, err := loadHeadRuns(ctx, c, database)
	if err != nil {
		return nil, err
	}
	format, err := formatOf(ctx, c, database)
	if err != nil || format < FormatSealed {
		return runs, err
	}
	sealed, err := loadSealedRuns(ctx, c, database)
	return append(runs, sealed...), err
}

func formatOf(ctx context.Context, c *engine.Conn, database string) (format Format, err error) {
	err = c.Query(ctx, "SELECT format FROM "+database+".meta", nil, func(chunk engine.DataChunk) error {
		format = Format(chunk.Int64s(0)[0])
		return nil
	})
	return format, err
}

func loadHeadRuns(ctx context.Context, c *engine.Conn, database string) ([]Run, error) {
	var runs []Run
	text := "SELECT gen, day, days, rows, min_ts, max_ts, minutes FROM " + database + ".runs"
	err := c.Query(ctx, text, nil, func(chunk engine.DataChunk) error {
		for row := range chunk.Rows() {
			form, rolled := Form(chunk.Int64s(6)[row]/formStep), chunk.Int64s(6)[row]%formStep
			runs = append(runs, Run{
				Gen: chunk.Int64s(0)[row], Day: chunk.Int64s(1)[row], Days: chunk.Int64s(2)[row],
				Rows: chunk.Int64s(3)[row],
				From: chunk.Int64s(4)[row], To: chunk.Int64s(5)[row],
				Form: form, Rollups: Rollups{Hours: rolled != rolledUpNone, Minutes: rolled == rolledUpMinutes},
			})
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read runs: %w", err)
	}
	return runs, nil
}

// writeRuns adds runs to the table of runs.
func writeRuns(ctx context.Context, c *engine.Conn, database string, runs []Run) error {
	return appendRows(ctx, c, database, "runs", len(runs), func(b engine.Batch, first, rows int) {
		for row, r := range runs[first : first+rows] {
			for column, value := range []int64{
				r.Gen, r.Day, r.Days, r.Rows, r.From, r.To, int64(r.Form)*formStep + r.number(),
			} {
				b.Int64s(column)[row] = value
			}
		}
	})
}

// compareRuns orders runs by window, then by generation, which is the order of the log.
func compareRuns(a, b Run) int {
	order := cmp.Or(cmp.Compare(a.Day, b.Day), cmp.Compare(a.Days, b.Days), cmp.Compare(a.Gen, b.Gen))
	if order != 0 {
		return order
	}
	fileA, fileB := a.fileSum(), b.fileSum()
	return bytes.Compare(fileA[:], fileB[:])
}
