package rulegroups_test

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/rulefmt"

	"github.com/raftmetrics/raftmetrics/adapters/format/rulegroups"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestStringsSurviveEncoding matters because an edit of one group encodes all groups of its file again.
func TestStringsSurviveEncoding(t *testing.T) {
	parts := []string{
		" ", "  ", "\n", "\t", "\r", "a", "#", ": ", "- ", "'", `"`, "\\", "{{ $x }}", "é", "\u2028", "\u0085",
		"\x00", "null", "~", "<<", "0o7", "1e3", "yes", "---", "|", ">", "*", "&", "2001-01-01",
		strings.Repeat("word ", 20),
	}
	for _, seed := range testseed.Range(t, 3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		text := func() string {
			var s strings.Builder
			for range 1 + random.IntN(5) {
				s.WriteString(parts[random.IntN(len(parts))])
			}
			return s.String()
		}
		want := []rulegroups.Group{{
			Name: text(), Rules: []rulefmt.Rule{{Expr: text(), Annotations: map[string]string{"k" + text(): text()}}},
		}}
		file, err := rulegroups.Encode(want)
		got, errDecode := rulegroups.Decode(file)
		if err := errors.Join(err, errDecode); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: got %#v, %v, want %#v", seed, got, err, want)
		}
	}
}

func TestEncodeBoundsAliases(t *testing.T) {
	rules := slices.Repeat([]rulefmt.Rule{{Expr: strings.Repeat("a", 1<<16)}}, 1<<16)
	if _, err := rulegroups.Encode([]rulegroups.Group{{Rules: rules}}); !errors.Is(err, rulegroups.ErrTooLarge) {
		t.Errorf("Encode = %v, want %v", err, rulegroups.ErrTooLarge)
	}
}
