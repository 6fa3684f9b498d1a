package rule_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

func TestSparseSeriesForgetsEndedSeries(t *testing.T) {
	s, at := rule.SparseSeries{}, time.Unix(0, 0)
	for id := range uint64(1000) {
		at = at.Add(time.Hour)
		s.Add(rule.SeriesWindows{ID: id, Windows: []rule.Window{{End: at, Samples: 1}}})
		if found := s.Advance(at); found.Series > 0 || len(s) > 4 {
			t.Fatalf("after %d hours: found %v, and holds %d series", id, found, len(s))
		}
	}
}
