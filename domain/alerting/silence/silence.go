// Package silence has the wishes of people not to hear of some alerts for a while.
package silence

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// MatchersMax bounds the matchers of a silence.
	MatchersMax = 64
	// TextBytesMax bounds each text of a silence.
	TextBytesMax = 4 << 10
)

// Matcher is a condition on a label. Labels that an alert does not have are empty.
type Matcher struct {
	Name, Value string
	Pattern     bool // Value is a regular expression for the whole text
	Unlike      bool // the condition is that it does not match
}

// Compile returns a function that reports whether a text satisfies m.
func (m Matcher) Compile() (func(string) bool, error) {
	if !m.Pattern {
		return func(text string) bool { return (text == m.Value) != m.Unlike }, nil
	}
	if err := metric.CheckPattern("matchers", m.Value); err != nil {
		return nil, err
	}
	pattern, err := regexp.Compile("^(?s:" + m.Value + ")$")
	if err != nil {
		return nil, fault.Field("matchers", "have a wrong pattern for "+m.Name, "a regular expression")
	}
	return func(text string) bool { return pattern.MatchString(text) != m.Unlike }, nil
}

// Silence selects the alerts that satisfy all matchers, from one time to another.
type Silence struct {
	ID                 string
	Matchers           []Matcher
	Starts, Ends       time.Time
	Updated            time.Time
	CreatedBy, Comment string
}

// State says whether a silence is in force.
type State string

// The states, in the order in which people see them.
const (
	Active  State = "active"
	Pending State = "pending"
	Expired State = "expired"
)

// State returns the state of s at a time.
func (s *Silence) State(now time.Time) State {
	switch {
	case !now.Before(s.Ends):
		return Expired
	case now.Before(s.Starts):
		return Pending
	}
	return Active
}

// Check returns an error for a silence that cannot be.
func (s *Silence) Check() error {
	if len(s.Matchers) == 0 || len(s.Matchers) > MatchersMax {
		return fault.Field("matchers", "are missing or too many", "1 to 64")
	}
	all := true // alerts
	for _, m := range s.Matchers {
		if m.Name == "" || len(m.Name)+len(m.Value) > TextBytesMax {
			return fault.Field("matchers", "have a name or value that cannot be", "names of labels, and at most 4096 bytes")
		}
		match, err := m.Compile()
		if err != nil {
			return err
		}
		all = all && match("")
	}
	switch {
	case all:
		return fault.Field("matchers", "all match labels that are not there", "at least one that does not match an empty text")
	case len(s.CreatedBy) > TextBytesMax || len(s.Comment) > TextBytesMax:
		return fault.Field("comment", "is too long", "at most 4096 bytes")
	case !s.Starts.Before(s.Ends):
		return fault.Field("endsAt", "is not after startsAt", "a later time")
	}
	return nil
}

// Continues reports whether s may take the place of before under its id: it selects the same alerts, and rewrites nothing that is past.
func (s *Silence) Continues(before *Silence, now time.Time) bool {
	if !slices.Equal(s.Matchers, before.Matchers) {
		return false
	}
	switch before.State(now) {
	case Active:
		return s.Starts.Equal(before.Starts)
	case Pending:
		return !s.Starts.Before(now)
	default:
		return false
	}
}

// Compile returns a function that reports whether s selects an alert.
func (s *Silence) Compile() (func(labels map[string]string) bool, error) {
	conditions := make([]func(string) bool, len(s.Matchers))
	for i, m := range s.Matchers {
		var err error
		if conditions[i], err = m.Compile(); err != nil {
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

// Sort orders silences as people want to see them: those in force first, which end soon before others.
func Sort(list []Silence, now time.Time) {
	order := strings.Join([]string{string(Active), string(Pending), string(Expired)}, " ")
	slices.SortFunc(list, func(a, b Silence) int {
		state := a.State(now)
		if state != b.State(now) {
			return cmp.Compare(strings.Index(order, string(state)), strings.Index(order, string(b.State(now))))
		}
		switch state {
		case Pending:
			return cmp.Or(a.Starts.Compare(b.Starts), cmp.Compare(a.ID, b.ID))
		case Expired:
			return cmp.Or(b.Ends.Compare(a.Ends), cmp.Compare(a.ID, b.ID))
		default:
			return cmp.Or(a.Ends.Compare(b.Ends), cmp.Compare(a.ID, b.ID))
		}
	})
}
