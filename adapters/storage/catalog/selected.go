package catalog

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Selected holds a batch of evicted series, interned like those of a catalog. Add them all, then call Finish; from
// then on it is immutable, and queries may share it.
type Selected struct {
	parts  *Catalog // only its names, tags and tag sets are used
	series []selectedSeries
}

type selectedSeries struct {
	id     SeriesID
	entry  entry // in parts
	first  int64 // as in Row
	newest newest
}

// selectedBytes is the size of a selectedSeries in a growing slice, and of its ID in the lists of a query.
const selectedBytes = 64

// SelectedPagesBytes is what a Selected takes beyond its Bytes: the first page of its names, tags and tag sets.
const SelectedPagesBytes = 32 << 10

// NewSelected returns an empty selection.
func NewSelected() *Selected {
	s := &Selected{parts: New(0)}
	s.parts.arena.disabled = true // The few strings that a result keeps would keep the blocks of all batches.
	return s
}

// Add adds a series with those of its tags that the query needs.
func (s *Selected) Add(row Row, name metric.Metric, tags []metric.Tag) error {
	e, err := s.parts.internParts(name.String(), tags)
	if err != nil {
		return fmt.Errorf("series %d: %w", row.ID, err)
	}
	s.series = append(s.series, selectedSeries{
		id: row.ID, entry: e, first: row.First, newest: newest{at: row.Last, value: row.Value},
	})
	return nil
}

// Bytes estimates the memory in use.
func (s *Selected) Bytes() int64 { return s.parts.bytes + selectedBytes*int64(len(s.series)) }

// Finish returns the IDs of the series, ascending.
func (s *Selected) Finish() []SeriesID {
	slices.SortFunc(s.series, func(a, b selectedSeries) int { return cmp.Compare(a.id, b.id) })
	s.parts = &Catalog{content: s.parts.content, bytes: s.parts.bytes} // Only Add needs the rest.
	return s.Reaching(metric.AllTime)
}

// Len returns the number of series.
func (s *Selected) Len() int { return len(s.series) }

// Reaching returns the IDs of the series that may have samples in a span, ascending.
func (s *Selected) Reaching(span metric.Interval) []SeriesID {
	var ids []SeriesID
	for i := range s.series {
		if x := &s.series[i]; x.newest.at >= span.From && x.first <= span.To {
			if ids == nil {
				ids = make([]SeriesID, 0, len(s.series)-i)
			}
			ids = append(ids, x.id)
		}
	}
	return ids
}

// Newest returns the newest sample of a series, and whether it was selected. s may be nil.
func (s *Selected) Newest(id SeriesID) (at int64, value float64, ok bool) {
	found := s.find(id)
	if found == nil {
		return 0, 0, false
	}
	return found.newest.at, found.newest.value, true
}

func (s *Selected) find(id SeriesID) *selectedSeries {
	if s == nil {
		return nil
	}
	i, ok := slices.BinarySearchFunc(s.series, id, func(x selectedSeries, id SeriesID) int {
		return cmp.Compare(x.id, id)
	})
	if !ok {
		return nil
	}
	return &s.series[i]
}

// With returns a list whose Series and Tags also know the series of s.
func (l List) With(s *Selected) List {
	l.selected = s
	return l
}

// locate returns the entry of a series of the list or of its selection, and the content that it refers to.
func (l List) locate(id SeriesID) (*content, *entry) {
	if l.selected != nil && !l.Has(id) {
		return &l.selected.parts.content, &l.selected.find(id).entry
	}
	return l.content, l.content.series.At(uint32(id))
}
