package catalog

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Selected holds a batch of evicted series for one query, interned like those of a catalog. Add them all, then
// call Finish; from then on it is immutable.
type Selected struct {
	parts  *Catalog // only its names, tags and tag sets are used
	series []selectedSeries
}

type selectedSeries struct {
	id     SeriesID
	entry  entry // in parts
	newest newest
}

// selectedBytes is the size of a selectedSeries in a growing slice, and of its ID in the lists of a query.
const selectedBytes = 56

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
	s.series = append(s.series, selectedSeries{id: row.ID, entry: e, newest: newest{at: row.Last, value: row.Value}})
	return nil
}

// Bytes estimates the memory in use.
func (s *Selected) Bytes() int64 { return s.parts.bytes + selectedBytes*int64(len(s.series)) }

// Finish returns the IDs of the series, ascending.
func (s *Selected) Finish() []SeriesID {
	slices.SortFunc(s.series, func(a, b selectedSeries) int { return cmp.Compare(a.id, b.id) })
	ids := make([]SeriesID, len(s.series))
	for i := range s.series {
		ids[i] = s.series[i].id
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
