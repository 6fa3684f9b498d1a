package metric

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Metrics with reserved names hold data about other series or metrics, as payloads (see payload.go).
const (
	// ExemplarsName is the metric that stores exemplars. It has one series for each series with exemplars, with the
	// same tags and that series' metric in AboutTag.
	ExemplarsName = "__exemplars__"
	// MetadataName is the metric that has a series for each metric with metadata, which AboutTag names.
	MetadataName = "__metadata__"
	// AboutTag is the tag that names the metric that a series is about.
	AboutTag = "__metric__"
)

// NameKey is the key of matchers on metric names.
const NameKey = "__name__"

// PartMatchersMax bounds the matchers of a Part, to which those of a query are added.
const PartMatchersMax = MatchersMax / 4

// Part is a subset of all series, such as those of one team. The zero Part contains all series.
type Part struct {
	names, tags Matchers // names holds the matchers on NameKey
	about       Matchers // both combined for reserved metrics, with names on AboutTag
	text        string   // see String
	fingerprint uint64   // of the matchers; 0 only in the zero Part
	hidesAlerts bool     // see WithoutAlerts
}

// NewPart returns the series that satisfy every matcher. At most PartMatchersMax are allowed, and at least one.
func NewPart(list []Matcher) (Part, error) {
	if len(list) == 0 || len(list) > PartMatchersMax {
		return Part{}, fault.Field("pattern", "has "+strconv.Itoa(len(list))+" conditions",
			"1 to "+strconv.Itoa(PartMatchersMax))
	}
	var names, tags, about []Matcher
	for _, m := range list {
		if m.Key != NameKey {
			tags, about = append(tags, m), append(about, m)
			continue
		}
		names = append(names, m)
		m.Key = AboutTag
		about = append(about, m)
	}
	p := Part{fingerprint: fingerprintOf(list)}
	var err error
	if p.names, err = NewSelection(names); err != nil {
		return Part{}, err
	}
	if p.tags, err = NewSelection(tags); err != nil {
		return Part{}, err
	}
	p.text = Selector{Names: p.names, Matchers: p.tags}.String()
	p.about, err = NewSelection(about)
	return p, err
}

// fingerprintSeed never leaves the process, so nobody can construct parts with equal fingerprints.
var fingerprintSeed = maphash.MakeSeed()

func fingerprintOf(list []Matcher) uint64 {
	return max(1, maphash.String(fingerprintSeed, fmt.Sprintf("%#v", list)))
}

// IsAll reports whether p has every series.
func (p Part) IsAll() bool { return p.about.IsZero() }

// String returns the selector of p in PromQL, or "" if p has every series.
func (p Part) String() string { return p.text }

// Matchers returns the list from which NewPart builds p again.
func (p Part) Matchers() []Matcher { return append(p.names.List(), p.tags.List()...) }

// of returns which series of a metric are in p, false if none can be.
func (p Part) of(name Metric) (which Matchers, some bool) {
	switch {
	case p.IsAll():
		return Matchers{}, true
	case name.text == ExemplarsName:
		return p.about, true
	case name.text == MetadataName: // carries none of the sender's tags
		return p.about, p.tags.IsZero()
	case isReserved(name.text):
		return Matchers{}, false
	}
	return p.tags, p.names.matchName(name)
}

// Has reports whether a series is in p. A lazy series remembers that it is.
func (p Part) Has(s Series) bool {
	lazy := s.data.lazy
	if p.IsAll() || lazy != nil && lazy.Within == p.fingerprint {
		return true
	}
	which, some := p.of(s.Name())
	has := some && which.Match(s.Tags())
	if has && lazy != nil {
		lazy.Within = p.fingerprint
	}
	return has
}

// HasFunc is Has for callers that have not built the series. valueOf returns the value of a tag, and whether it is set.
func (p Part) HasFunc(name string, valueOf func(key string) (string, bool)) bool {
	which, some := p.of(Metric{text: name})
	return some && which.MatchFunc(valueOf)
}

// matchNothing selects no series.
var matchNothing = Matchers{list: []compiled{
	{Matcher: Matcher{Key: NameKey, Op: MatchAnyOf, Values: []string{"-"}}}, {
		Matcher: Matcher{Key: NameKey, Op: MatchNoneOf, Values: []string{"-"}},
	},
}}

// Select returns matchers for the series of a metric that requested selects and that are in p.
func (p Part) Select(name Metric, requested Matchers) (Matchers, error) {
	if p.hidesAlerts && namesAlerts(name, requested) {
		return Matchers{}, ErrAlertsHidden
	}
	which, some := p.of(name)
	if !some {
		which = matchNothing
	}
	return requested.And(which)
}

// matchName is Match for conditions on a metric's name.
func (m Matchers) matchName(name Metric) bool {
	return m.MatchFunc(func(string) (string, bool) { return name.text, true })
}

// And returns the matchers of both, without compiling their patterns again.
func (m Matchers) And(others Matchers) (Matchers, error) {
	switch {
	case others.IsZero():
		return m, nil
	case m.IsZero():
		return others, nil
	case len(m.list)+len(others.list) > MatchersMax:
		return Matchers{}, fault.Field("tags", "are matched by "+strconv.Itoa(len(m.list))+" conditions",
			"at most "+strconv.Itoa(MatchersMax-len(others.list))+" with this token")
	}
	all := Matchers{list: slices.Concat(m.list, others.list)}
	all.sort()
	return all, nil
}

// isReserved reports whether name is reserved for an internal metric.
func isReserved(name string) bool {
	return strings.HasPrefix(name, reserved) && strings.HasSuffix(name, reserved)
}
