// Package params parses request parameters.
package params

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/wildcard"
)

// TagPrefix starts the parameters that select series by tag values. An endpoint that accepts it also accepts notPrefix
// and matchPrefix.
const (
	TagPrefix   = "tag."
	notPrefix   = "not."
	matchPrefix = "match."
)

// Repeatable is the suffix, in a list of known parameters, of those that can be given more than once.
const Repeatable = "*"

// Params are a request's query parameters. All are known, and only repeatable ones occur more than once. There are few,
// so a linear search is faster than a map.
type Params struct {
	Now   time.Time     // the reference for relative times
	Zone  calendar.Zone // for windows and for times without an offset
	given []param
	tags  []metric.Matcher // from tag.<key> and similar parameters
}

type param struct{ name, value string }

// Get returns a parameter's value, or the first one of a repeatable parameter, and whether it is given.
func (p Params) Get(name string) (string, bool) {
	for i := range p.given {
		if p.given[i].name == name {
			return p.given[i].value, true
		}
	}
	return "", false
}

// All returns the values of a repeatable parameter in order.
func (p Params) All(name string) (values []string) {
	for i := range p.given {
		if p.given[i].name == name {
			values = append(values, p.given[i].value)
		}
	}
	return values
}

// FromForm returns the parameters of a form. It omits empty values, which Grafana sends.
func FromForm(form url.Values) (p Params) {
	for name, values := range form {
		for _, value := range values {
			if value != "" {
				p.given = append(p.given, param{name: name, value: value})
			}
		}
	}
	return p
}

// Parse reads the query string. It returns an error for parameters that are not in known. If TagPrefix is in it,
// the parameters that select by tags are known too.
func Parse(r *http.Request, known ...string) (Params, error) { return parse(r.URL.RawQuery, known) }

// ParseTimed is like Parse for a query string with times. They are relative to now, and in the zone of the parameter
// timezone.
func ParseTimed(query string, now time.Time, known ...string) (Params, error) {
	p, err := parse(query, known)
	p.Now = now
	if name, given := p.Get("timezone"); given && err == nil {
		p.Zone, err = Zone("timezone", name)
	}
	return p, err
}

func parse(rest string, known []string) (Params, error) {
	if rest == "" {
		return Params{}, nil
	}
	p := Params{given: make([]param, 0, 4)}
	var unknown []string
	for rest != "" {
		var pair string
		pair, rest, _ = strings.Cut(rest, "&")
		if pair == "" {
			continue
		}
		one, err := parseParam(pair)
		if err != nil {
			return p, err
		}
		op, key := matcherOf(one.name)
		_, before := p.Get(one.name)
		switch {
		case op != 0 && slices.Contains(known, TagPrefix):
			p.tags = addTag(p.tags, op, key, one.name, one.value)
		case !isKnown(known, one.name):
			if name := fault.Shorten(one.name); !slices.Contains(unknown, name) && len(unknown) < unknownMax {
				unknown = append(unknown, name)
			}
		case len(one.value) > valueBytesMax:
			return p, fault.Field(one.name, "is "+strconv.Itoa(len(one.value))+" bytes long",
				"at most "+strconv.Itoa(valueBytesMax))
		case before && !slices.Contains(known, one.name+Repeatable):
			return p, fault.Field(one.name, "is given more than once", "one value")
		case len(p.given) >= countMax:
			return p, fault.Field(one.name, "is one parameter too many", "at most "+strconv.Itoa(countMax))
		default:
			p.given = append(p.given, one)
		}
	}
	if len(unknown) > 0 {
		slices.Sort(unknown)
		return p, unknownParams(unknown, known)
	}
	return p, nil
}

const (
	// countMax bounds the parameters of a request, without those that select by tags.
	countMax = 64
	// valueBytesMax bounds their values. It is what fits into a URL; SQL can compute longer ones.
	valueBytesMax = 1 << 20
	// unknownMax bounds how many unknown parameters an error names.
	unknownMax = 10
)

func isKnown(known []string, name string) bool {
	for _, k := range known {
		if strings.TrimSuffix(k, Repeatable) == name && k != TagPrefix {
			return true
		}
	}
	return false
}

// parseParam reads name=value.
func parseParam(pair string) (p param, err error) {
	if strings.IndexByte(pair, ';') >= 0 {
		return p, errSemicolon
	}
	p.name, p.value, _ = strings.Cut(pair, "=")
	if strings.ContainsAny(pair, "%+") {
		if p.name, err = url.QueryUnescape(p.name); err == nil {
			p.value, err = url.QueryUnescape(p.value)
		}
		if err != nil {
			return p, errQueryString.WithCause(err)
		}
	}
	return p, nil
}

var errQueryString = fault.New(fault.Invalid, "invalid_query_string",
	"the query string is malformed; expected name=value joined by &, with other characters as %XX")

var errSemicolon = fault.New(fault.Invalid, errQueryString.Code(),
	"the query string has a semicolon; write it as %3B in a value, and join parameters by &")

// matcherOf returns the operator and tag key of a tag parameter. For other parameters op is 0.
func matcherOf(name string) (op metric.MatcherOp, key string) {
	if key, is := strings.CutPrefix(name, TagPrefix); is {
		return metric.MatchAnyOf, key
	}
	if key, is := strings.CutPrefix(name, notPrefix); is {
		return metric.MatchNoneOf, key
	}
	if key, is := strings.CutPrefix(name, matchPrefix); is {
		return metric.MatchPattern, key
	}
	return 0, ""
}

// addTag adds the value of parameter name to the matcher of op and key. It stops one matcher above the limit, which is
// enough for an error.
func addTag(tags []metric.Matcher, op metric.MatcherOp, key, name, value string) []metric.Matcher {
	for i := range tags {
		if m := &tags[i]; m.Op == op && m.Key == key {
			m.Values = append(m.Values, value)
			return tags
		}
	}
	if len(tags) <= metric.MatchersMax {
		tags = append(tags, metric.Matcher{Key: key, Op: op, Values: []string{value}, Field: name})
	}
	return tags
}

func unknownParams(unknown, known []string) error {
	expected := "none"
	if len(known) > 0 {
		expected = strings.ReplaceAll(strings.Join(known, ", "), Repeatable, "")
		expected = strings.ReplaceAll(expected, TagPrefix, TagPrefix+"<key>, "+notPrefix+"<key>, "+matchPrefix+"<key>")
	}
	return fault.Newf(fault.Invalid, "unknown_parameter", "unknown query parameter %s; expected %s",
		strings.Join(unknown, ", "), expected).WithDetail("parameters", unknown)
}

// ParseMetric parses the value of a metric parameter.
func ParseMetric(text string) (metric.Metric, error) {
	name, err := metric.New(text)
	if err != nil {
		return name, fault.Field("metric", "is not a valid name of a metric",
			"1 to "+strconv.Itoa(metric.NameBytesMax)+" bytes of UTF-8 without control characters")
	}
	return name, nil
}

// Matchers returns the matchers given by the tag parameters.
func (p Params) Matchers() (metric.Matchers, error) { return metric.NewSelection(p.tags) }

// Suspects returns the values of the tag parameters that may be meant as patterns. Matchers must have succeeded.
func (p Params) Suspects() []wildcard.Suspect { return wildcard.Find(p.tags, nil) }

// Requirement returns the requested consistency. A freshness implies level none.
func (p Params) Requirement() (consistency.Requirement, error) {
	level, leveled := p.Get("level")
	freshness, bounded := p.Get("freshness")
	switch {
	case leveled && level != consistency.Linearizable.String() && level != consistency.None.String():
		return consistency.Requirement{}, fault.Field("level", "is "+fault.Quote(level), "linearizable or none")
	case bounded && level == consistency.Linearizable.String():
		return consistency.Requirement{}, fault.Field("freshness",
			"is given with level=linearizable, which is always up to date", "it without level, or with level=none")
	case bounded:
		freshnessMax, err := time.ParseDuration(freshness)
		if err != nil {
			return consistency.Requirement{}, fault.Field("freshness", "is "+fault.Quote(freshness),
				"a positive duration, such as 5s")
		}
		return consistency.FreshWithin(freshnessMax)
	case level == consistency.None.String():
		return consistency.Of(consistency.None), nil
	}
	return consistency.Of(consistency.Linearizable), nil
}

// Timeout returns the timeout parameter, or 0. Clients of Prometheus send seconds without a unit.
func (p Params) Timeout() (time.Duration, error) {
	text, given := p.Get("timeout")
	if !given {
		return 0, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		d, err = p.Duration("timeout")
	}
	if err != nil || d <= 0 {
		return 0, fault.Field("timeout", "is "+fault.Quote(text), "a duration above zero such as 500ms or 2s")
	}
	return d, nil
}

// Duration returns the duration in parameter name, given in seconds or as a string such as 5m. It is 0 if the parameter
// is missing.
func (p Params) Duration(name string) (time.Duration, error) {
	text, given := p.Get(name)
	if !given {
		return 0, nil
	}
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds >= 0 && seconds < 1e9 {
		return time.Duration(seconds * float64(time.Second)), nil
	}
	d, err := model.ParseDuration(text)
	if err != nil {
		return 0, fault.Field(name, "is "+fault.Quote(text), "a duration, in seconds or such as 5m")
	}
	return time.Duration(d), nil
}

// timestamp returns the time in parameter name, or nil.
func (p Params) timestamp(name string) (*metric.Timestamp, error) {
	text, given := p.Get(name)
	if !given {
		return nil, nil //nolint:nilnil // a range may be open
	}
	// An unescaped + arrives as a space. If a time of day precedes it, it is the sign of a UTC offset.
	if i := strings.LastIndexByte(text, ' '); i > 0 && i+1 < len(text) && text[i+1]-'0' <= 9 &&
		strings.ContainsAny(text[:i], ":T") {
		text = text[:i] + "+" + text[i+1:]
	}
	at, err := calendar.ParseTimeIn(name, text, p.Now, name == "to", p.Zone)
	if err != nil {
		return nil, err
	}
	return &at, nil
}

// TimeRange returns the range that the parameters from and to give; each may be missing.
func (p Params) TimeRange() (calendar.TimeRange, error) {
	from, err := p.timestamp("from")
	if err != nil {
		return calendar.TimeRange{}, err
	}
	to, err := p.timestamp("to")
	if err != nil {
		return calendar.TimeRange{}, err
	}
	return calendar.NewTimeRange(from, to)
}

// Bool returns a parameter that is true or false. It is false by default.
func (p Params) Bool(name string) (bool, error) {
	text, given := p.Get(name)
	if given && text != "true" && text != "false" {
		return false, fault.Field(name, "is "+fault.Quote(text), "true or false")
	}
	return text == "true", nil
}

// PositiveInt returns the integer from 1 to limit in parameter name, or 0 if the parameter is missing.
func (p Params) PositiveInt(name string, limit int) (int, error) {
	text, given := p.Get(name)
	if !given {
		return 0, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > limit {
		return 0, fault.Field(name, "is "+fault.Quote(text), "a whole number from 1 to "+strconv.Itoa(limit))
	}
	return n, nil
}
