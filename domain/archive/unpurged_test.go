package archive

import (
	"strconv"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func TestUnpurged(t *testing.T) {
	var s State
	for i := range unpurgedMax + 1 {
		s.URL = strconv.Itoa(i)
		s.Deletions = []Deletion{{Range: calendar.AllTime()}}
		s.Cutoffs = []Cutoffs{{Cutoffs: metric.Cutoffs{Default: Day(99).Start()}}}
		s = applied(t, s, Change{Step: &Step{Detach: true}})
	}
	index := threeDays(t)
	s.URL = "0"
	if got := index.WithUnpurged(s); len(got.Deletions)+len(got.Cutoffs) > 0 {
		t.Errorf("%+v, want nothing of the oldest store or of others", got)
	}
	s.URL = "1"
	got, end := index.WithUnpurged(s), index.Closed.Start()
	if len(got.Deletions) != 1 || got.Deletions[0].Range.To() != end-1 || got.Cutoffs[0].Default != end {
		t.Errorf("%+v, want one deletion and cut-off, limited to the closed days", got)
	}
}
