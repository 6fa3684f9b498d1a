// Package revision compares the rows of an import with the stored samples of their source and time range. Whatever has
// changed in a revised export, it leaves one trace: the input adds rows, and lacks stored samples.
// application/importing/DESIGN.md gives the reasons.
package revision

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// SourceTag is the key that always marks a source.
const SourceTag = "source"

// guessedValuesMax bounds the values that are kept of a key which may mark a source by its name.
const guessedValuesMax = 10_000

// sourceName matches the keys that usually mark a source. One that it lacks causes a stop, and no wrong total.
var sourceName = regexp.MustCompile(`(?i)^(host|hostname|instance|server|node|device|sensor|meter|gauge|station|` +
	`site|room|shop|store|region)([ _]?(id|name))?$`)

const (
	second = 1000 * metric.Millisecond
	minute = 60 * second
	hour   = 60 * minute
	day    = 24 * hour
)

// finer has the next unit of time after each.
var finer = map[metric.Timestamp]metric.Timestamp{minute: second, second: metric.Millisecond, metric.Millisecond: 1}

// Keys has what the user has said about the tags of an input.
type Keys struct {
	Constant []string // added to all rows
	Declared []string // as marking a source
	Named    []string // columns that are tags by the user's choice
	Changing []string // as the user says, so they mark no source by their names
}

// isGiven reports whether a key marks a source whatever its name, and even for a series that lacks it.
func (k Keys) isGiven(key string) bool {
	return key == SourceTag || slices.Contains(k.Constant, key) || slices.Contains(k.Declared, key)
}

// Input summarizes the rows of an import, so that a Scope can be derived from it.
type Input struct {
	extents   map[metric.Metric][]*Extent
	footprint merge.Footprint
}

// Extent summarizes the rows of one file and metric.
type Extent struct {
	File uint32

	keys     Keys
	series   int
	tags     map[string]*tagValues // nil for the keys that cannot mark a source
	declared map[string]bool       // the combinations of the values of keys.Declared

	times   metric.Interval
	unit    metric.Timestamp // the largest of a minute, a second and less that divides all times
	isDaily bool             // all rows have one time of day, except for changes of the clocks
}

type tagValues struct {
	series int
	values map[string]bool
}

// AddSeries returns the extent that gets the times of a series in a file. Files are added in turn.
func (in *Input) AddSeries(file uint32, s metric.Series, keys Keys) *Extent {
	if in.extents == nil {
		in.extents = map[metric.Metric][]*Extent{}
	}
	in.footprint.Add(s)
	list := in.extents[s.Name()]
	if len(list) == 0 || list[len(list)-1].File != file {
		list = append(list, &Extent{
			File: file, keys: keys, tags: map[string]*tagValues{}, declared: map[string]bool{},
			times: metric.NoTime, unit: minute, isDaily: true,
		})
		in.extents[s.Name()] = list
	}
	e := list[len(list)-1]
	e.addSeries(s)
	return e
}

// AddEmpty adds the metric of a column without values. It has the source and the times of the other columns.
func (in *Input) AddEmpty(name metric.Metric) {
	if len(in.extents) == 0 || in.extents[name] != nil {
		return
	}
	in.extents[name] = in.extents[slices.MinFunc(slices.Collect(maps.Keys(in.extents)), compareMetrics)]
}

func compareMetrics(a, b metric.Metric) int { return strings.Compare(a.String(), b.String()) }

func (e *Extent) addSeries(s metric.Series) {
	e.series++
	e.declared[joinValues(s, e.keys.Declared)] = true
	for i := range s.Tags().Len() {
		tag := s.Tags().At(i)
		use, isKnown := e.tags[tag.Key]
		if !isKnown {
			isGuessed := sourceName.MatchString(tag.Key) && !slices.Contains(e.keys.Changing, tag.Key)
			if isGuessed || e.keys.isGiven(tag.Key) {
				use = &tagValues{values: map[string]bool{}}
			}
			e.tags[tag.Key] = use
		}
		if use == nil {
			continue
		}
		use.series++
		if len(use.values) < guessedValuesMax || e.keys.isGiven(tag.Key) || slices.Contains(e.keys.Named, tag.Key) {
			use.values[tag.Value] = true
		}
	}
}

// AddTime adds the time of a row.
func (e *Extent) AddTime(at metric.Timestamp) {
	for at%e.unit != 0 {
		e.unit = finer[e.unit]
	}
	if e.isDaily && !e.times.IsEmpty() {
		drift := ((at-e.times.First())%day + day) % day
		e.isDaily = drift == 0 || drift == hour || drift == day-hour
	}
	e.times = e.times.Hull(metric.Instant(int64(at)))
}

// end returns the end of the last day, minute or second, if the times are that coarse.
func (e *Extent) end(zone *time.Location) metric.Timestamp {
	isMidnight := func(at metric.Timestamp) bool {
		h, m, s := at.Time().In(zone).Clock()
		return h+m+s == 0
	}
	last := e.times.Last()
	next := last + e.unit
	if e.isDaily && e.unit == minute && isMidnight(e.times.First()) && isMidnight(last) {
		next = metric.Timestamp(last.Time().In(zone).AddDate(0, 0, 1).UnixMicro())
	}
	return min(next-1, metric.TimestampMax)
}

// sourceValues returns, for each key that marks the source of the rows, the values that its series may have. The empty
// one stands for a series that lacks the key.
func (e *Extent) sourceValues() map[string]map[string]bool {
	all := map[string]map[string]bool{}
	for _, key := range slices.Concat(e.keys.Declared, []string{SourceTag}) {
		all[key] = map[string]bool{"": true}
	}
	for key, use := range e.tags {
		if use == nil {
			continue
		}
		isGiven, isInAll := e.keys.isGiven(key), use.series == e.series
		hasOneValue := isInAll && len(use.values) == 1
		if !isGiven && !hasOneValue && !slices.Contains(e.keys.Named, key) {
			continue
		}
		all[key] = maps.Clone(use.values)
		if !isGiven || !isInAll { // Without a guessed key, a sample may be a row before its file gained the column.
			all[key][""] = true
		}
	}
	return all
}

// mayHave reports whether a row may have the value of a tag, which is empty for a row without the tag.
func (e *Extent) mayHave(key, value string) bool {
	use := e.tags[key]
	if use == nil {
		return value == ""
	}
	if value == "" {
		return use.series < e.series
	}
	return use.values[value] || len(use.values) >= guessedValuesMax
}

func valueOf(s metric.Series, key string) string {
	value, _ := s.Tags().Get(key)
	return value
}

// joinValues returns the values of some tags as one string.
func joinValues(s metric.Series, keys []string) string {
	var text strings.Builder
	for _, key := range keys {
		text.WriteString(valueOf(s, key) + "\xff") // That byte does not occur in UTF-8.
	}
	return text.String()
}
