package ledger

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Scan calls visit with every value of a kind that was written within a range, also if a later one has replaced it,
// until visit returns false. The values of one key come newest first. It skips those that the range cuts.
func (l *Ledger) Scan(ctx context.Context, kind string, times calendar.TimeRange, visit func([]byte) bool) error {
	selector, err := selectNewest(metric.NotificationStoreName, []metric.Tag{{Key: kindTag, Value: kind}})
	if err != nil {
		return err
	}
	selector.Newest = false
	selector.Range = times
	more := true
	return l.query(ctx, []rawdata.Selector{selector}, func(_ int, series rawdata.Series) {
		more = more && scanSeries(series, visit)
	})
}

// scanSeries reads backward, since a trailer says where its record begins. The checksum tells it from a word.
func scanSeries(series rawdata.Series, visit func([]byte) bool) (more bool) {
	samples := valuesOf(series)
	for end := len(samples) - 1; end > 0; end-- {
		t := trailerOf(samples[end])
		if t.length <= 0 || t.length > recordBytesMax || t.words() > end {
			continue
		}
		value := t.decode(samples[end-t.words() : end])
		if value == nil {
			continue
		}
		if !visit(value) {
			return false
		}
		end -= t.words()
	}
	return true
}
