// Package silence has Alertmanager's silences: matchers that mute the notifications of alerts for a time.
package silence

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// MatchersMax bounds the matchers of a silence.
	MatchersMax = 64
	// MatcherBytesMax bounds each matcher.
	MatcherBytesMax = 512 << 10
	// TextBytesMax bounds the author, the comment, and the annotations of a silence.
	TextBytesMax = 64 << 10
)

// Matcher is a condition on a label. A missing label has the empty value. Its JSON form is stored.
type Matcher struct {
	Name, Value string
	IsRegex     bool `json:"Pattern"` // Value is a regular expression, anchored at both ends
	Negated     bool `json:"Unlike"`
}

// Compile returns a function that reports whether a label value satisfies m. Scrapes turn le="1" into "1.0", so
// the spelling of a bound does not count, and a silence from Prometheus 2's Alertmanager keeps matching.
func (m Matcher) Compile() (func(string) bool, error) {
	if !m.IsRegex {
		want := m.plain(m.Value)
		return func(value string) bool { return (m.plain(value) == want) != m.Negated }, nil
	}
	prepared, err := metric.PreparePattern("matchers", m.Value)
	if err != nil {
		return nil, err
	}
	pattern, err := regexp.Compile("^(?:" + prepared + ")$")
	if err != nil {
		return nil, fault.Field("matchers", "have an invalid pattern for "+m.Name, "a regular expression")
	}
	return func(value string) bool {
		plain := m.plain(value)
		matches := pattern.MatchString(value) || plain != value && pattern.MatchString(plain)
		if !matches && m.isOnBound() && m.plain(plain+".0") == plain { // a whole number
			matches = pattern.MatchString(plain + ".0")
		}
		return matches != m.Negated
	}, nil
}

func (m Matcher) isOnBound() bool { return m.Name == "le" || m.Name == "quantile" }

// plain returns a bound as the shortest decimal, and other label values unchanged.
func (m Matcher) plain(value string) string {
	if m.isOnBound() {
		if bound, err := strconv.ParseFloat(value, 64); err == nil {
			return strconv.FormatFloat(bound, 'f', -1, 64)
		}
	}
	return value
}

// Silence mutes the alerts that satisfy all of its matchers, from one time to another. Its JSON form is stored.
type Silence struct {
	ID                 string
	Matchers           []Matcher
	StartsAt           time.Time `json:"Starts"`
	EndsAt             time.Time `json:"Ends"`
	UpdatedAt          time.Time `json:"Updated"`
	CreatedBy, Comment string
	Annotations        map[string]string `json:",omitempty"`
	// Token is the name of the token that saved it last. Unlike CreatedBy, the client cannot choose it.
	Token string `json:",omitempty"`
}

// State says whether a silence is in effect.
type State string

// The states, as Alertmanager names them.
const (
	Active  State = "active"
	Pending State = "pending"
	Expired State = "expired"
)

// State returns the state of s at a time.
func (s *Silence) State(now time.Time) State {
	switch {
	case !now.Before(s.EndsAt):
		return Expired
	case now.Before(s.StartsAt):
		return Pending
	}
	return Active
}

// Validate returns an error for an invalid silence. As in Alertmanager, one matcher must be negated or reject the empty
// value, so that nobody silences all alerts by accident.
func (s *Silence) Validate() error {
	if len(s.Matchers) == 0 || len(s.Matchers) > MatchersMax {
		return fault.Field("matchers", "are missing or too many", "1 to 64")
	}
	selective := false
	for _, m := range s.Matchers {
		if m.Name == "" || len(m.Name)+len(m.Value) > MatcherBytesMax {
			return fault.Field("matchers", "have an empty name or are too long", "a label name, and at most 512 KiB")
		}
		matches, err := m.Compile()
		if err != nil {
			return err
		}
		selective = selective || m.Negated || !matches("")
	}
	annotationBytes := 0
	for name, value := range s.Annotations {
		annotationBytes += len(name) + len(value)
	}
	switch {
	case !selective:
		return fault.Field("matchers", "all match the empty string", "at least one that does not")
	case len(s.CreatedBy) > TextBytesMax || len(s.Comment) > TextBytesMax:
		return fault.Field("comment", "is too long", "at most 64 KiB")
	case annotationBytes > TextBytesMax:
		return fault.Field("annotations", "are too long", "at most 64 KiB")
	case !s.StartsAt.Before(s.EndsAt):
		return fault.Field("endsAt", "is not after startsAt", "a later time")
	}
	return nil
}

// CanUpdate reports whether s may replace previous under its ID: it has the same matchers and rewrites no history.
func (s *Silence) CanUpdate(previous *Silence, now time.Time) bool {
	if !slices.Equal(s.Matchers, previous.Matchers) {
		return false
	}
	switch previous.State(now) {
	case Active:
		return s.StartsAt.Equal(previous.StartsAt)
	case Pending:
		return !s.StartsAt.Before(now)
	default:
		return false
	}
}

// Compile returns a function that reports whether s matches the labels of an alert.
func (s *Silence) Compile() (func(labels map[string]string) bool, error) {
	conditions := make([]func(string) bool, len(s.Matchers))
	for i, m := range s.Matchers {
		var err error
		conditions[i], err = m.Compile()
		if err != nil {
			return nil, err
		}
	}
	return func(labels map[string]string) bool {
		for i, m := range s.Matchers {
			if !conditions[i](labels[m.Name]) {
				return false
			}
		}
		return true
	}, nil
}

// Sort orders silences as Alertmanager does: active ones by their end, then pending ones by their start, then expired
// ones with the most recent first.
func Sort(list []Silence, now time.Time) {
	order := []State{Active, Pending, Expired}
	slices.SortFunc(list, func(a, b Silence) int {
		state := a.State(now)
		if other := b.State(now); other != state {
			return cmp.Compare(slices.Index(order, state), slices.Index(order, other))
		}
		switch state {
		case Pending:
			return cmp.Or(a.StartsAt.Compare(b.StartsAt), cmp.Compare(a.ID, b.ID))
		case Expired:
			return cmp.Or(b.EndsAt.Compare(a.EndsAt), cmp.Compare(a.ID, b.ID))
		default:
			return cmp.Or(a.EndsAt.Compare(b.EndsAt), cmp.Compare(a.ID, b.ID))
		}
	})
}
