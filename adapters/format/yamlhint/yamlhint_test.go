package yamlhint_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	yaml2 "go.yaml.in/yaml/v2"
	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/adapters/format/yamlhint"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

func TestTabsAndFences(t *testing.T) {
	t.Parallel()
	f := func(text, want string) {
		t.Helper()
		for _, unmarshal := range []func([]byte, any) error{yaml.Unmarshal, yaml2.Unmarshal} {
			err := unmarshal([]byte(text), new(any))
			got := yamlhint.Add(err, []byte(text))
			if err == nil || !errors.Is(got, err) {
				t.Fatalf("%q: %v became %v", text, err, got)
			}
			hint := strings.TrimPrefix(got.Error(), err.Error())
			if !strings.HasPrefix(hint, want) || want == "" && hint != "" {
				t.Errorf("%q: got %v, want the hint %q", text, got, want)
			}
		}
	}
	f("a:\n\tb: 1\n", "; line 2 is indented with a tab")
	f("\ta: 1\n", "; line 1 is indented with a tab")
	f("a:\r  b: 1\r\r\tc: 2\r", "; line 4 is indented with a tab")
	f("a:\r\n-\tb\r\n", "; line 2 is indented with a tab")
	f("a: |\n  x\n\ty\n", "; line 3 is indented with a tab")
	f("a: [\n\t1]\nb:\n  c:\n\td: 1\n", "; line 5 is indented with a tab")
	f("```yaml\na: 1\n```\n", "; line 1 is a Markdown code fence")
	f("a: [\n\t1]\nb: c: d\n", "") // This tab is valid.
	f("a: @b\n", "")
	if err := yamlhint.Add(nil, []byte("\u00a0a: 1")); err != nil {
		t.Errorf("no error became %v", err)
	}
}

func TestSpacesInTextAreLeftAlone(t *testing.T) {
	t.Parallel()
	text := "#~comment~\na: 90~% plein # ~\nb: \"~\\\"~\"\nc: '~'\nd: |-\n  ~x:~\n\n  ~y\ne: 1\n"
	if got := yamlhint.Spaces([]byte(strings.ReplaceAll(text, "~", "\u00a0"))); got != "" {
		t.Errorf("got %q, want no hint", got)
	}
}

// TestAnyReplacedSpaceIsFound replaces one space of a file's structure at a time.
func TestAnyReplacedSpaceIsFound(t *testing.T) {
	t.Parallel()
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	text := []rune("a: |\n\nb:\n  - c: 'x' #y\n    d: [1, \"2\" ]\n    e: {f: g} \n")
	names := map[rune]string{'\u00a0': "no-break", '\u202f': "no-break", '\u3000': "Unicode", '\u200b': "Unicode"}
	for i, r := range text {
		if r != ' ' {
			continue
		}
		changed := slices.Clone(text)
		changed[i] = []rune("\u00a0\u202f\u3000\u200b")[random.IntN(len(names))]
		want := fmt.Sprintf("line %d has a %s space (%U)",
			strings.Count(string(text[:i]), "\n")+1, names[changed[i]], changed[i])
		if got := yamlhint.Spaces([]byte(string(changed))); !strings.HasPrefix(got, want) {
			t.Errorf("seed %d, %q: got %q, want %q", seed, string(changed), got, want)
		}
	}
}
