package revision

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// placesMax bounds the series whose places a Scope remembers.
	placesMax = 100_000
	// selectionKeysMax and selectionBytesMax bound the tags of a selection, and the values of each. They become a URL.
	selectionKeysMax, selectionBytesMax = 4, 1000
)

// Period has the ends of the time range that the user has stated. The others are nil.
type Period struct{ From, To *metric.Timestamp }

// Contains reports whether a time lies between the stated ends.
func (p Period) Contains(at metric.Timestamp) bool {
	return (p.From == nil || *p.From <= at) && (p.To == nil || at <= *p.To)
}

// Scope says which stored samples an input is compared with. Each file has its own source and time range, or else the
// files of January and March would lack February.
type Scope struct {
	period    Period
	files     map[metric.Metric][]fileScope
	footprint *merge.Footprint
	changing  []string          // see Keys
	places    map[string]*place // by the key of a series
}

type fileScope struct {
	*Extent

	span       metric.Interval
	values     map[string]map[string]bool // see sourceValues
	sourceKeys []string                   // its keys, ascending
}

// Scope returns the scope of the rows. zone is that of their dates, and nil for UTC.
func (in *Input) Scope(period Period, zone *time.Location) *Scope {
	s := &Scope{
		period: period, footprint: &in.footprint,
		files: map[metric.Metric][]fileScope{}, places: map[string]*place{},
	}
	for name, extents := range in.extents {
		for _, e := range extents {
			from, to := cmp.Or(period.From, new(e.times.First())), cmp.Or(period.To, new(e.end(cmp.Or(zone, time.UTC))))
			values := e.sourceValues()
			s.changing = e.keys.Changing
			s.files[name] = append(s.files[name], fileScope{
				Extent: e, span: metric.Between(*from, *to),
				values: values, sourceKeys: slices.Sorted(maps.Keys(values)),
			})
		}
	}
	return s
}

// Metrics returns those of the input, ascending.
func (s *Scope) Metrics() []metric.Metric {
	return slices.SortedFunc(maps.Keys(s.files), compareMetrics)
}

// Selections returns one that covers the samples of the input's own source in a metric, and a wider one that also
// covers those which it may copy.
func (s *Scope) Selections(name metric.Metric) (own, wider guess.Selection) {
	files, span := s.files[name], metric.NoTime
	for _, f := range files {
		span = span.Hull(f.span)
	}
	own = guess.Selection{Metrics: []string{name.String()}, From: span.First(), To: span.Last()}
	wider = own
	first := files[0]
	for _, key := range first.sourceKeys[:min(len(first.sourceKeys), selectionKeysMax)] {
		values, isInAll := map[string]bool{}, true
		for _, f := range files {
			maps.Copy(values, f.values[key])
			isInAll = isInAll && f.values[key] != nil
		}
		sorted := slices.Sorted(maps.Keys(values))
		if !isInAll || len(strings.Join(sorted, "|")) > selectionBytesMax {
			continue
		}
		var tags []metric.Tag
		for _, value := range sorted {
			tags = append(tags, metric.Tag{Key: key, Value: value})
		}
		own.Tags = append(own.Tags, tags...)
		switch {
		case slices.Contains(first.keys.Declared, key):
			wider.Tags = append(wider.Tags, tags...)
		case slices.Contains(first.keys.Constant, key):
			wider.Tags = slices.Concat(wider.Tags, tags, []metric.Tag{{Key: key}})
		}
	}
	return own, wider
}

// place says how a series relates to the input.
type place struct {
	own metric.Intervals // in which it belongs to the source of a file
	// copied has the times in which it belongs to another source that a file may copy. differing has the keys that tell
	// those two apart, and source names the other one.
	copied    metric.Intervals
	differing []string
	source    string

	isInRegion bool // Diff.Stored has the series
}

// ownSpan returns the interval of own that contains a time.
func (p *place) ownSpan(at metric.Timestamp) (_ metric.Interval, found bool) {
	i, _ := slices.BinarySearchFunc(p.own, int64(at), func(span metric.Interval, at int64) int {
		return cmp.Compare(span.To, at)
	})
	if i == len(p.own) {
		return metric.NoTime, false
	}
	return p.own[i], p.own[i].Contains(int64(at))
}

// Relation returns the times in which a series belongs to the input's source, and those in which the input may copy it.
func (s *Scope) Relation(series metric.Series) (own, copied metric.Intervals) {
	p := s.placeOf(series)
	return p.own, p.copied
}

func (s *Scope) placeOf(series metric.Series) *place {
	if p := s.places[series.Key()]; p != nil {
		return p
	}
	if len(s.places) >= placesMax {
		clear(s.places)
	}
	p := &place{}
	var own, copied []metric.Interval
	for _, f := range s.files[series.Name()] {
		switch differing, isStated := f.differences(series); {
		case len(differing) == 0:
			own = append(own, f.span)
		case !isStated:
			copied = append(copied, f.span)
			p.differing, p.source = differing, joinValues(series, f.sourceKeys)
		}
	}
	p.own = metric.Coalesce(own, 1)
	p.copied = metric.Coalesce(copied, 1).Without(p.own...)
	s.places[series.Key()] = p
	return p
}

// differences returns the keys by which a series belongs to another source, and whether the user has stated that.
func (f fileScope) differences(s metric.Series) (keys []string, isStated bool) {
	if !f.declared[joinValues(s, f.keys.Declared)] {
		return f.keys.Declared, true
	}
	for _, key := range f.sourceKeys {
		if value := valueOf(s, key); !f.values[key][value] {
			keys = append(keys, key)
			isStated = isStated || (value != "" && slices.Contains(f.keys.Constant, key))
		}
	}
	return keys, isStated
}

// edgeOf returns the first or last timestamp of the input to which a time of its own span belongs. There is none at an
// end that the user has stated.
func (s *Scope) edgeOf(name metric.Metric, span metric.Interval, at metric.Timestamp) (_ metric.Timestamp, is bool) {
	if s.period.From == nil && at == span.First() {
		return at, true
	}
	const dayMax = day + hour
	if s.period.To != nil || span.Last()-at > dayMax {
		return 0, false
	}
	return span.Last(), slices.ContainsFunc(s.files[name], func(f fileScope) bool {
		return f.span.To == span.To && at >= f.times.Last()
	})
}

// hasKey reports whether some row of a metric has a tag.
func (s *Scope) hasKey(name metric.Metric, key string) bool {
	return slices.ContainsFunc(s.files[name], func(f fileScope) bool {
		_, has := f.tags[key]
		return has
	})
}

// foreignKeys returns the keys that may mark a source, and in which a series differs from all rows of its metric.
func (s *Scope) foreignKeys(series metric.Series) (keys []string) {
	files := s.files[series.Name()]
	for _, f := range files {
		for key, use := range f.tags {
			isInInput := func(f fileScope) bool { return f.mayHave(key, valueOf(series, key)) }
			if use != nil && !slices.Contains(keys, key) && !slices.ContainsFunc(files, isInInput) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}
