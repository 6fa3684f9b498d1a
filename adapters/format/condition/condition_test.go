package condition_test

import (
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/format/condition"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func TestCases(t *testing.T) {
	cases, err := os.ReadFile("testdata/cases.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(cases)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		text, want, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		c, err := condition.Parse("where", text)
		got := strings.Join([]string{"tag", c.Key, c.Operator, c.Text}, "|")
		if err != nil {
			_, got, _ = strings.Cut(err.Error(), "expected ")
		} else if c.IsOfValue() {
			got = "value" + strings.TrimPrefix(got, "tag")
		}
		if got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

func TestConditionsAreReadAsTheyAreWritten(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		text := rapid.StringMatching(`(value|a|) ?[=!<>~]{0,2} ?(5|x|é|\.\*|=|)`).Draw(r, "text")
		c, err := condition.Parse("where", text)
		if err != nil {
			return
		}
		// Only the spaces around the operator are dropped. That of "a=! x" is inside the text.
		key, rest, _ := strings.Cut(text, c.Operator)
		if strings.TrimSpace(key)+c.Operator+strings.TrimSpace(rest) != c.String() || c.Key == "" {
			r.Fatalf("%q is %+v", text, c)
		}
	})
}
