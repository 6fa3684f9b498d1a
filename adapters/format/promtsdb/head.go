package promtsdb

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/prometheus/prometheus/tsdb/record"
	"github.com/prometheus/prometheus/tsdb/tombstones"
)

// headSeries is a series of a WAL, with its deletions.
type headSeries struct {
	ref     chunks.HeadSeriesRef // the first one
	labels  labels.Labels
	deleted tombstones.Intervals
}

// headIndex resolves the references of a WAL as the server does when it replays it. A series that left the head and
// came back has several, and a tombstone for one of them applies to all.
type headIndex struct {
	byRef  map[chunks.HeadSeriesRef]*headSeries
	byHash map[uint64][]*headSeries
}

func newHeadIndex() headIndex {
	return headIndex{byRef: map[chunks.HeadSeriesRef]*headSeries{}, byHash: map[uint64][]*headSeries{}}
}

func (h headIndex) add(listed record.RefSeries) {
	hash := listed.Labels.Hash()
	for _, s := range h.byHash[hash] {
		if labels.Equal(s.labels, listed.Labels) {
			h.byRef[listed.Ref] = s
			return
		}
	}
	s := &headSeries{ref: listed.Ref, labels: listed.Labels}
	h.byRef[listed.Ref], h.byHash[hash] = s, append(h.byHash[hash], s)
}

// delete applies a tombstone. One over all time records that the server moved a stale series to a block, so it does not
// apply to a later series with the same labels.
func (h headIndex) delete(stone tombstones.Stone) {
	s := h.byRef[chunks.HeadSeriesRef(stone.Ref)]
	if s == nil {
		return
	}
	s.deleted = append(s.deleted, stone.Intervals...)
	if slices.Contains(stone.Intervals, tombstones.Interval{Mint: math.MinInt64, Maxt: math.MaxInt64}) {
		hash := s.labels.Hash()
		h.byHash[hash] = slices.DeleteFunc(h.byHash[hash], func(other *headSeries) bool { return other == s })
	}
}
