package weight

import (
	"fmt"
	"math/rand/v2"
	"regexp/syntax"
	"runtime"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// pieces are those at which a scanner could lose track of groups and classes.
var pieces = strings.Fields(`a b ä 1 . - | | ( ( ( ) ) ) (?: (?i) (?i: (?P<n> [ [^ ] ] [:alpha:] [: :] * + ? ^ $ ` +
	`{9} {9} {2,7} {3,} {0} {01} { } , \ \\ \. \) \] \| \d \pL \p{Greek} \x41 \x{100} \101 \Q \E`)

func randomPattern(r *rand.Rand) string {
	var pattern strings.Builder
	for range 1 + r.IntN(12) {
		pattern.WriteString(pieces[r.IntN(len(pieces))])
	}
	return pattern.String()
}

func selectionOf(pattern string) (metric.Matchers, error) {
	return metric.NewSelection([]metric.Matcher{{Key: "a", Op: metric.MatchPattern, Values: []string{pattern}}})
}

// TestShapeBoundsTheProgram repeats each pattern, so that a group which the scanner misses makes a difference.
func TestShapeBoundsTheProgram(t *testing.T) {
	const sharedStates = 3 // of every program
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	for range testseed.Cases(t, 10_000) {
		pattern := "(abcdefghijklmnopqrstuvwxyz" + randomPattern(r) + "){10}"
		parsed, err := syntax.Parse(pattern, syntax.Perl)
		got := shapeOf(pattern).states
		if err != nil {
			continue
		}
		program, err := syntax.Compile(parsed.Simplify())
		if err != nil || got+sharedStates < int64(len(program.Inst)) {
			t.Fatalf("%s has %d states, want at least %d: %v", pattern, got, len(program.Inst), err)
		}
	}
}

func TestListsAreNotCompiled(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	patterns := []string{"", "a|", "a||b", "a|\x01", "a|\u0085", "a|\xff"}
	patterns = append(patterns, strings.Repeat("x", metric.SeriesKeyBytesMax+1))
	for range testseed.Cases(t, 10_000) {
		patterns = append(patterns, randomPattern(r))
	}
	for _, pattern := range patterns {
		if OfMatcher(pattern) != 0 {
			continue
		}
		if m, err := selectionOf(pattern); err != nil || m.HasPattern() {
			t.Fatalf("%.100q has no weight, but is compiled: %v", pattern, err)
		}
	}
	for _, list := range []string{"a", "a|b", `(web-1\.lan|web\-2|Köln)`, `(?:a\/b|c)`} {
		if got := OfMatcher(list); got != 0 {
			t.Errorf("the list %s weighs %d, want 0", list, got)
		}
	}
}

func hosts(count int) string {
	names := make([]string, count)
	for i := range names {
		names[i] = fmt.Sprintf("%08x.eu.example", uint32(i)*2654435761)
	}
	return strings.Join(names, "|")
}

func heapBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// TestWeightCoversTheCompiledPattern compares with the heap. A weight must not be far too high either.
func TestWeightCoversTheCompiledPattern(t *testing.T) {
	const copies, excessMax = 4, 8
	letters := make([]string, 300)
	for i := range letters {
		letters[i] = string(rune(0x4e00+2*i)) + "x"
	}
	for _, pattern := range []string{
		`\pL{990}`, `[\pL\pN]{400}`, `(?:ab){1000}`, strings.Repeat(`\pL`, 2000), strings.Repeat(".?", 4000),
		hosts(5000), "(" + strings.Join(letters, "|") + ")y",
	} {
		var kept [copies]metric.Matchers
		before := heapBytes()
		for i := range kept {
			var err error
			if kept[i], err = selectionOf(pattern); err != nil {
				t.Fatal(err)
			}
		}
		used := (heapBytes() - before) / copies
		runtime.KeepAlive(&kept)
		if got := OfMatcher(pattern); got < used || got > excessMax*used {
			t.Errorf("%.40s weighs %d bytes, and takes %d", pattern, got, used)
		}
	}
}

func TestNestedRepeatsDoNotOverflow(t *testing.T) {
	if got := OfPattern(strings.Repeat("(", 50) + "a" + strings.Repeat("){1000}", 50)); got != PatternsMax {
		t.Errorf("the weight is %d, want %d", got, PatternsMax)
	}
}
