package alertmanager

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// condition is a matcher as clients write it: name="value", with =, !=, =~ or !~; quotes are optional.
var condition = regexp.MustCompile(`^\s*("(?:[^"\\]|\\.)*"|[^\s=!~"]+)\s*(=~|!~|!=|=)\s*(.*?)\s*$`)

// filter selects silences by the values in their matchers.
type filter []wish

type wish struct {
	silence.Matcher
	holds func(string) bool
}

func parseFilter(texts []string) (filter, error) {
	var f filter
	for _, text := range texts {
		parts := condition.FindStringSubmatch(strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(text), "{"), "}"))
		if parts == nil {
			return nil, fault.Field("filter", "is "+strconv.Quote(text), `a matcher such as alertname="DiskFull"`)
		}
		w := wish{Matcher: silence.Matcher{
			Name: unquote(parts[1]), Value: unquote(parts[3]), Pattern: strings.HasSuffix(parts[2], "~"), Unlike: strings.HasPrefix(parts[2], "!"),
		}}
		var err error
		if w.holds, err = w.Compile(); err != nil {
			return nil, err
		}
		f = append(f, w)
	}
	return f, nil
}

func unquote(text string) string {
	if plain, err := strconv.Unquote(text); err == nil && strings.HasPrefix(text, `"`) {
		return plain
	}
	return text
}

// has reports whether the matchers of a silence have values that f asks for. An empty value asks whether there is a matcher.
func (f filter) has(s silence.Silence) bool {
	values := map[string]string{}
	for _, m := range s.Matchers {
		values[m.Name] = m.Value
	}
	for _, w := range f {
		value, there := values[w.Name]
		if w.Value == "" && there == w.Unlike {
			continue
		}
		if !w.holds(value) {
			return false
		}
	}
	return true
}
