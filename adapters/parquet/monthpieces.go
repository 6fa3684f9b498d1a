package parquet

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// A metric is read from monthly files only if it is in at most so many, with so many pieces in each. With more, opening
// the files of the days costs little beside their rows.
const (
	monthFilesMax  = 4
	monthPiecesMax = 1 << 14
)

// monthPieces has the pieces of a metric in a monthly days file. They have only their series, total and outline, and
// the times of their whole day.
type monthPieces map[archive.Day][]piece

// monthPieces returns the pieces of a metric in each of its files, or nil if the days have to be read.
func (r *reader) monthPieces(ctx context.Context, m monthly, name metric.Metric) (all []monthPieces, _ error) {
	files := m.files([]string{name.String()}, func(p monthPart) object { return p.Days })
	if len(files) > monthFilesMax {
		return nil, nil
	}
	decode := func(f *columnFile) (monthPieces, int) { return decodeMonthPieces(f, name) }
	for _, o := range files {
		pieces, err := decoded(ctx, r, o, memoKey{checksum: o.Checksum, metric: name.String()}, decode)
		if pieces == nil || err != nil {
			return nil, err
		}
		all = append(all, pieces)
	}
	return all, nil
}

// decodeMonthPieces returns nil if there are too many, or if the file has no outlines.
func decodeMonthPieces(f *columnFile, name metric.Metric) (_ monthPieces, bytes int) {
	within := f.rowsOfMetric(name.String())
	if !f.has(outlineColumn) || within.len() > monthPiecesMax {
		return nil, 0
	}
	tags, starts := f.textsOf("tags", within), numbersOf[int64](f, "time", within)
	totals, outlines := decodePartials(f, within), f.textsOf(outlineColumn, within)
	all, where := monthPieces{}, position{Metric: name.String()}
	for i, start := range starts {
		if i == 0 || tags[i] != tags[i-1] {
			var err error
			where.Key, err = keyOf(name, tags[i])
			f.fail(err)
			bytes += len(where.Key)
		}
		day := archive.DayOf(metric.Timestamp(start))
		p := piece{position: where, first: start, last: spanOf(day).To, total: totals[i], outline: outlines[i]}
		all[day] = append(all[day], p)
		bytes += pieceBytes + len(p.outline)
	}
	return all, bytes
}
