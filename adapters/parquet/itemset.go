package parquet

import (
	"maps"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// itemSet collects the least items of a listing. It holds at most twice as many as the result has.
type itemSet struct {
	items    map[string]struct{}
	itemsMax int
}

func newItemSet(l metric.Listing) itemSet {
	return itemSet{items: map[string]struct{}{}, itemsMax: l.ItemsMax()}
}

func (s itemSet) has(item string) bool {
	_, has := s.items[item]
	return has
}

func (s itemSet) add(item string) {
	s.items[item] = struct{}{}
	if len(s.items) <= 2*s.itemsMax {
		return
	}
	kept := s.sorted()
	clear(s.items)
	for _, item := range kept {
		s.items[item] = struct{}{}
	}
}

// addColumn adds the first column of a result, in which "" stands for no item.
func (s itemSet) addColumn(c engine.DataChunk) itemSet {
	column := c.Blobs(0)
	for i := range column {
		if item := column[i].Text(); item != "" && !s.has(item) {
			s.add(strings.Clone(item))
		}
	}
	return s
}

func (s itemSet) sorted() []string {
	items := slices.Sorted(maps.Keys(s.items))
	return items[:min(len(items), s.itemsMax)]
}
