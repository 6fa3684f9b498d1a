package samplefile

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// meterSamplesMax and meterSeriesMax bound the samples and series that a meterCheck holds. It judges the first ones.
	meterSamplesMax = 1 << 18
	meterSeriesMax  = 1000
	// meterTagsMax bounds the tags that it tries, each in a pass over the samples. JSON records can have thousands.
	meterTagsMax = 64
	// meterRisesMin is the number of rises in a row from which they are no chance.
	meterRisesMin = 5
	// meterTopic names the doubt in guess.Choice.Decides.
	meterTopic = "meter"
)

var (
	// sourceNames matches names of columns that say which meter a row is from.
	sourceNames = regexp.MustCompile(`(?i)(^|[_ .-])(meter|zähler|zaehler|sensor|device|station|register|serial|` +
		`host|node|instance|pod|server)([_ .-]?(no|nr|number|nummer|name))?$`)
	// sequenceNames matches names of columns that rise without being meters, such as times and the numbers of orders.
	sequenceNames = regexp.MustCompile(`(?i)(^|[_ .-])(time|uptime|epoch|elapsed|seq|index|step)|` + parties + `$`)
)

// meterCheck finds inferred tags that split one rising meter, such as a column with Actual and Estimated. Each series
// then spans the consumption of the others, and increase counts it several times.
type meterCheck struct {
	samples [][]meterSample // by value column
	count   int
	series  []metric.Series
	numbers map[metric.Series]int32 // in series
}

type meterSample struct {
	at     metric.Timestamp
	value  float64
	series int32
}

func newMeterCheck(valueColumns int) *meterCheck {
	return &meterCheck{samples: make([][]meterSample, valueColumns), numbers: map[metric.Series]int32{}}
}

func (m *meterCheck) add(column int, series metric.Series, at metric.Timestamp, value float64) {
	if m.count >= meterSamplesMax || len(m.series) >= meterSeriesMax {
		return
	}
	number, known := m.numbers[series]
	if !known {
		number = int32(len(m.series))
		m.numbers[series] = number
		m.series = append(m.series, series)
	}
	m.samples[column] = append(m.samples[column], meterSample{at, value, number})
	m.count++
}

// checkMeters stops at the first value column of the current pass that tags split.
func (t *table) checkMeters() error {
	if t.meters == nil || len(t.meters.series) <= len(t.values) {
		return nil
	}
	if t.meters.count == len(t.meters.series) { // Series of one sample cannot take turns.
		return nil
	}
	used := t.usedColumns()
	candidates := slices.DeleteFunc(slices.Clone(used.Tags), func(name string) bool {
		return sourceNames.MatchString(name) || columnStats{filled: 1}.isID(name)
	})
	candidates = candidates[:min(len(candidates), meterTagsMax)]
	for i, samples := range t.meters.samples {
		name := t.values[i].name
		if sequenceNames.MatchString(name) || countNames.MatchString(name) || rowNumbers.MatchString(name) {
			continue
		}
		tags := t.meters.splittingTags(samples, candidates)
		if len(tags) == 0 {
			continue
		}
		return doubt([]guess.Choice{
			used.WithoutTags(tags...).Choice("if they are one meter").Deciding(meterTopic),
			used.Choice("if it is no meter, such as an order number, or they are separate meters").Deciding(meterTopic),
		}, quote(name), " rises like one meter, but would be split into several series by ", quoteNames(tags),
			", so that its increase, delta and rate would be wrong")
	}
	return nil
}

// splittingTags returns the candidates without which the samples are rising meters, of which one is split.
func (m *meterCheck) splittingTags(samples []meterSample, candidates []string) (tags []string) {
	slices.SortStableFunc(samples, func(a, b meterSample) int { return cmp.Compare(a.at, b.at) })
	var omitted []string
	var meters []*meter
	for _, key := range candidates {
		if merged, rise := m.merge(samples, append(omitted, key)); rise {
			omitted, meters = append(omitted, key), merged
		}
	}
	meters = slices.DeleteFunc(meters, func(one *meter) bool { return !one.isSplit() })
	return slices.DeleteFunc(omitted, func(key string) bool {
		return !slices.ContainsFunc(meters, func(one *meter) bool { return m.varies(key, one.series) })
	})
}

// meter is the series that differ only in some tags.
type meter struct {
	series       []int32
	first, last  meterSample
	steps, rises int
	turns        int // steps to another series
}

// isSplit reports whether the series take turns. Otherwise a meter may have been replaced. Row numbers, and levels that
// rarely change, are no meters.
func (m *meter) isSplit() bool {
	return m.turns >= len(m.series) && m.rises >= meterRisesMin && 4*m.rises >= m.steps &&
		m.last.value-m.first.value != float64(m.steps)
}

// merge joins the series that differ only in the omitted tags. It gives up if one of these meters falls, or if two of
// its series share a time.
func (m *meterCheck) merge(samples []meterSample, omitted []string) (meters []*meter, rise bool) {
	byKey, bySeries := map[string]*meter{}, make([]*meter, len(m.series))
	for _, s := range samples {
		one := bySeries[s.series]
		if one == nil {
			key := keyWithout(m.series[s.series], omitted)
			if one = byKey[key]; one == nil {
				one = &meter{first: s, last: s}
				byKey[key], meters = one, append(meters, one)
			}
			bySeries[s.series], one.series = one, append(one.series, s.series)
		}
		if !one.advance(s) {
			return nil, false
		}
	}
	return meters, true
}

// advance adds the next sample, and reports whether a single meter can have it.
func (m *meter) advance(s meterSample) bool {
	last := m.last
	m.last = s
	if s.at == last.at {
		return s == last
	}
	m.steps++
	if s.value > last.value {
		m.rises++
	}
	if s.series != last.series {
		m.turns++
	}
	return s.value >= last.value
}

func keyWithout(series metric.Series, omitted []string) string {
	parts := []string{series.Name().String()}
	for _, tag := range series.Tags().All() {
		if !slices.Contains(omitted, tag.Key) {
			parts = append(parts, tag.Key, tag.Value)
		}
	}
	return strings.Join(parts, string([]byte{keySeparator}))
}

// varies reports whether some series differ in a tag.
func (m *meterCheck) varies(key string, series []int32) bool {
	first, _ := m.series[series[0]].Tags().Get(key)
	return slices.ContainsFunc(series, func(number int32) bool {
		value, _ := m.series[number].Tags().Get(key)
		return value != first
	})
}
