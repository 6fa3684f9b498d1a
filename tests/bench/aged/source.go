package aged

import (
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
)

// source returns all series of a metric for Prometheus' engine, whatever the matchers are. Deltas appear as totals.
func (d *Data) source(name string) storage.Queryable {
	return &storage.MockQueryable{MockQuerier: &storage.MockQuerier{
		SelectMockFunction: func(bool, *storage.SelectHints, ...*labels.Matcher) storage.SeriesSet {
			return &seriesSet{SeriesSet: storage.EmptySeriesSet(), all: d.series[name]}
		},
	}}
}

type seriesSet struct {
	storage.SeriesSet
	all  []*series
	read int
}

func (s *seriesSet) Next() bool {
	s.read++
	return s.read <= len(s.all)
}

func (s *seriesSet) At() storage.Series { return s.all[s.read-1] }

func (s *series) Labels() labels.Labels { return s.labels }

func (s *series) Iterator(chunkenc.Iterator) chunkenc.Iterator {
	return &iterator{Iterator: chunkenc.NewNopIterator(), series: s, index: -1}
}

type iterator struct {
	chunkenc.Iterator
	series *series
	index  int
}

// millis is a time in milliseconds. With int64, vet would expect Seek to be that of io.Seeker.
type millis = int64

func (it *iterator) Next() chunkenc.ValueType { return it.moveTo(it.index + 1) }

func (it *iterator) Seek(at millis) chunkenc.ValueType {
	return it.moveTo(max(it.index, it.series.from(at)))
}

func (it *iterator) moveTo(index int) chunkenc.ValueType {
	it.index = index
	if index >= it.series.count {
		return chunkenc.ValNone
	}
	return chunkenc.ValFloat
}

func (it *iterator) At() (millis, float64) { return it.AtT(), it.series.value(it.index) }
func (it *iterator) AtT() millis           { return it.series.at(it.index) }
