package alertmanager

import (
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// matcherSyntax is name="value", with =, !=, =~ or !~; quotes are optional. Alertmanager's parsers are stricter than a
// release of this API was, and compile a pattern of any size.
var matcherSyntax = regexp.MustCompile(`^\s*("(?:[^"\\]|\\.)*"|[^\s=!~"]+)\s*(=~|!~|!=|=)\s*(.*?)\s*$`)

// filter is the matchers in a query parameter, all of which must match.
type filter []condition

type condition struct {
	silence.Matcher
	matches func(string) bool
}

func parseFilter(query url.Values, parameter string) (filter, error) {
	var f filter
	for _, text := range query[parameter] {
		parts := matcherSyntax.FindStringSubmatch(strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(text), "{"),
			"}"))
		if parts == nil {
			return nil, fault.Field(parameter, "is "+fault.Quote(text), `a matcher such as alertname="DiskFull"`)
		}
		m := silence.Matcher{
			Name: unquote(parts[1]), Value: unquote(parts[3]),
			IsRegex: strings.HasSuffix(parts[2], "~"), Negated: strings.HasPrefix(parts[2], "!"),
		}
		matches, err := m.Compile()
		if err != nil {
			return nil, err
		}
		f = append(f, condition{m, matches})
	}
	return f, nil
}

// unquote keeps the backslashes of a quoted pattern such as "\d+", which is no Go string.
func unquote(text string) string {
	if len(text) < 2 || text[0] != '"' || text[len(text)-1] != '"' {
		return text
	}
	if plain, err := strconv.Unquote(text); err == nil {
		return plain
	}
	return text[1 : len(text)-1]
}

// holds applies c to labels. An empty value also tests whether the label is there.
func (c condition) holds(labels map[string]string) bool {
	value, present := labels[c.Name]
	return c.Value == "" && present == c.Negated || c.matches(value)
}

func (f filter) matches(labels map[string]string) bool {
	return !slices.ContainsFunc(f, func(c condition) bool { return !c.holds(labels) })
}

// selectsSilence reports whether each condition is one of the silence's matchers, as in current versions of
// Alertmanager, or holds for their values, as in earlier ones.
func (f filter) selectsSilence(s silence.Silence) bool {
	values := map[string]string{}
	for _, m := range s.Matchers {
		values[m.Name] = m.Value
	}
	return !slices.ContainsFunc(f, func(c condition) bool {
		return !slices.Contains(s.Matchers, c.Matcher) && !c.holds(values)
	})
}

// includes reports whether a query does not exclude a state, as with silenced=false.
func includes(query url.Values, state string) bool {
	included, err := strconv.ParseBool(query.Get(state))
	return included || err != nil
}
