package data

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// TestCachedWindowHeads compares cached heads with freshly formatted ones, when groups have different windows and when
// windows evict each other.
func TestCachedWindowHeads(t *testing.T) {
	q := byHostAndHour(t)
	width := metric.Timestamp(q.Window().Width())
	property.Check(t, func(r *rapid.T) {
		groups := rapid.SliceOfN(rapid.SliceOfNDistinct(rapid.Int64Range(-4, 8), 0, 8, rapid.ID), 0, 6).
			Draw(r, "windows of groups")
		response := aggregate.Result{Query: q}
		for _, windows := range groups {
			response.CellCount += len(windows)
			response.WindowsMost = max(response.WindowsMost, len(windows))
		}
		heads := headsOf(&response)
		for _, windows := range groups {
			for _, n := range windows {
				start := metric.Timestamp(n) * width
				got := string(heads.append([]byte("before"), start, start+width))
				if want := fmt.Sprintf(`before{"start":"%s","end":"%s"`, start, start+width); got != want {
					r.Fatalf("window %d of %v: %s, want %s", n, groups, got, want)
				}
			}
		}
	})
}

// TestAppendTextMatchesReference compares strings that are appended in runs with a bytewise encoding.
func TestAppendTextMatchesReference(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if got := string(response.AppendText(nil, text)); got != want {
			t.Errorf("appendText(%q)=%s, want %s", text, got, want)
		}
	}
	f("", `""`)
	f("plain", `"plain"`)
	f("\"a\\", `"\"a\\"`)
	f("a\nb\tc\x7f", `"a\nb\u0009c\u007f"`)
	f("öü\U0001F600", "\"öü\U0001F600\"")
	f("\xffa\xc3", "\"\uFFFDa\uFFFD\"")
	f("a\uFFFDb", "\"a\uFFFDb\"")
	f("ö\"\xffö\n", "\"ö\\\"\uFFFDö\\n\"")
}
