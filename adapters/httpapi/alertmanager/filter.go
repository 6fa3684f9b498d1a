package alertmanager

import (
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/weight"
)

// matcherSyntax is name="value", with =, !=, =~ or !~; quotes are optional. Alertmanager's parsers are stricter than a
// release of this API was, and compile a pattern of any size.
var matcherSyntax = regexp.MustCompile(`^\s*("(?:[^"\\]|\\.)*"|[^\s=!~"]+)\s*(=~|!~|!=|=)\s*(.*?)\s*$`)

// receiverParameter is a pattern for the name of a receiver.
const receiverParameter = "receiver"

// filter is the matchers in a query parameter, all of which must match.
type filter []condition

type condition struct {
	silence.Matcher
	parameter string
	matches   func(string) bool // set by compileFilters
}

// parseFilter returns a filter that is not compiled yet.
func parseFilter(query url.Values, parameter string) (filter, error) {
	var f filter
	for _, text := range query[parameter] {
		parts := matcherSyntax.FindStringSubmatch(strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(text), "{"),
			"}"))
		if parts == nil {
			return nil, fault.Field(parameter, "is "+fault.Quote(text), `a matcher such as alertname="DiskFull"`)
		}
		f = append(f, condition{parameter: parameter, Matcher: silence.Matcher{
			Name: unquote(parts[1]), Value: unquote(parts[3]),
			IsRegex: strings.HasSuffix(parts[2], "~"), Negated: strings.HasPrefix(parts[2], "!"),
		}})
	}
	return f, nil
}

// onlyFilter returns the compiled filter of a request that has no other.
func onlyFilter(x *response.Exchange, query url.Values, parameter string) (filter, error) {
	f, err := parseFilter(query, parameter)
	if err != nil {
		return nil, err
	}
	return f, compileFilters(x, f)
}

// compileFilters compiles all filters of a request.
func compileFilters(x *response.Exchange, filters ...filter) error {
	if err := admitPatterns(x, slices.Concat(filters...)); err != nil {
		return err
	}
	for _, f := range filters {
		for i := range f {
			var err error
			f[i].matches, err = f[i].Compile()
			if err != nil && f[i].parameter == receiverParameter {
				return fault.Field(receiverParameter, "is invalid", "a regular expression")
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// admitPatterns waits until the patterns of a request may be compiled. They share one budget.
func admitPatterns(x *response.Exchange, all filter) error {
	const conditionBytes = 256 // with its parameter, besides their strings
	var total int64
	for _, c := range all {
		x.Ticket.Keep(int64(conditionBytes + len(c.Name) + len(c.Value)))
		if !c.IsRegex {
			continue
		}
		if total += weight.OfPattern(c.Value); total > weight.PatternsMax {
			return fault.Field(c.parameter, "brings the patterns to too many states or Unicode classes",
				"fewer or simpler patterns")
		}
	}
	if err := x.Ticket.Add(total); err != nil {
		return err
	}
	var budget metric.PatternBudget
	for _, c := range all {
		if !c.IsRegex {
			continue
		}
		if err := budget.Add(c.parameter, c.Value); err != nil {
			return err
		}
	}
	return nil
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
