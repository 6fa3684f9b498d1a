package merge

import (
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// footprintValuesMax bounds the values of a tag that a Footprint lists.
const footprintValuesMax = 20

// Footprint summarizes series in bounded memory, so that a selection can cover them all.
type Footprint struct {
	series  int
	metrics map[string]bool
	tags    map[string]*tagUse
}

type tagUse struct {
	series int
	values []string // one more than footprintValuesMax at most
}

// Add adds a series, which may have been added before.
func (f *Footprint) Add(s metric.Series) {
	if f.series == 0 {
		f.metrics = map[string]bool{}
		f.tags = map[string]*tagUse{}
	}
	f.series++
	f.metrics[s.Name().String()] = true
	for _, tag := range s.Tags().All() {
		use := f.tags[tag.Key]
		if use == nil {
			use = &tagUse{}
			f.tags[tag.Key] = use
		}
		use.series++
		if len(use.values) <= footprintValuesMax && !slices.Contains(use.values, tag.Value) {
			use.values = append(use.values, tag.Value)
		}
	}
}

// Metrics returns the names of the metrics, ascending.
func (f *Footprint) Metrics() []string { return slices.Sorted(maps.Keys(f.metrics)) }

// Keys returns the tag keys that any series has, ascending.
func (f *Footprint) Keys() []string { return slices.Sorted(maps.Keys(f.tags)) }

// IsInAll reports whether every series has a tag.
func (f *Footprint) IsInAll(key string) bool {
	return f.tags[key] != nil && f.tags[key].series == f.series
}

// Values returns the values of a tag, or nil if they are many or some series lacks it.
func (f *Footprint) Values(key string) []string {
	if !f.IsInAll(key) || len(f.tags[key].values) > footprintValuesMax {
		return nil
	}
	return slices.Sorted(slices.Values(f.tags[key].values))
}

// Region says where some stored samples are. A selection that covers it, and has as many samples, has no others.
type Region struct {
	Footprint

	From, To metric.Timestamp
	Samples  int
}

// AddRow adds a sample.
func (g *Region) AddRow(r InputRow) {
	g.Add(r.Series)
	g.AddTime(r.At)
}

// AddTime adds a sample of a series that the region has.
func (g *Region) AddTime(at metric.Timestamp) {
	if g.Samples == 0 {
		g.From, g.To = at, at
	}
	g.From = min(g.From, at)
	g.To = max(g.To, at)
	g.Samples++
}
