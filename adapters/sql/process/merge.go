package process

import (
	"cmp"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// shortSamplesMax bounds the samples of a series whose message would cost more than copying them.
const shortSamplesMax = 16

// shortSeries merges the short series of one page that agree in some tags. A series costs the process as much as
// hundreds of samples, and orders mostly have one sample each.
type shortSeries struct {
	keys   []string
	places map[string]int // in groups, by the values of keys
	groups []mergedSeries
	text   []byte
}

type mergedSeries struct {
	tags    []string // as in wire.Series
	samples []mergedSample
}

type mergedSample struct {
	at    int64
	value float64
}

// take copies the samples of a series, unless they are many, and reports whether it has.
func (m *shortSeries) take(s *rawdata.Series) bool {
	if rawdata.LenOf(s.Columns) > shortSamplesMax {
		return false
	}
	group := m.groupOf(s.Series.Tags())
	for i := range s.Columns {
		for row, value := range s.Columns[i].Values() {
			group.samples = append(group.samples, mergedSample{at: s.Columns[i].At(row), value: value})
		}
	}
	return true
}

func (m *shortSeries) groupOf(all metric.Tags) *mergedSeries {
	m.text = m.text[:0]
	for i := range all.Len() {
		if tag := all.At(i); slices.Contains(m.keys, tag.Key) {
			m.text = metric.AppendTag(m.text, tag)
		}
	}
	place, isKnown := m.places[string(m.text)]
	if !isKnown {
		needed := slices.DeleteFunc(all.All(), func(tag metric.Tag) bool { return !slices.Contains(m.keys, tag.Key) })
		place = len(m.groups)
		m.places[string(m.text)] = place
		m.groups = append(m.groups, mergedSeries{tags: flatten(needed)})
	}
	return &m.groups[place]
}

// each calls use with the merged series. Equal times keep their order.
func (m *shortSeries) each(use func(*wire.Series) error) error {
	for _, g := range m.groups {
		slices.SortStableFunc(g.samples, func(a, b mergedSample) int { return cmp.Compare(a.at, b.at) })
		times, values := make([]int64, len(g.samples)), make([]float64, len(g.samples))
		for i, s := range g.samples {
			times[i], values[i] = s.at, s.value
		}
		merged := wire.Series{Tags: g.tags, Columns: []rawdata.Column{rawdata.NewColumn(times, values)}}
		if err := use(&merged); err != nil {
			return err
		}
	}
	return nil
}
