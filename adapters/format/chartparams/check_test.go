package chartparams

import (
	"os"
	"strings"
	"testing"
	"time"
)

// TestCheck shares its cases with tests/console/modules.
func TestCheck(t *testing.T) {
	file, err := os.ReadFile("testdata/checks.txt")
	if err != nil {
		t.Fatal(err)
	}
	// The console leaves the function to the node that runs its query.
	for line := range strings.Lines(string(file) + "agg agg=total\n") {
		word, query, _ := strings.Cut(strings.TrimSpace(line), " ")
		if word == "#" {
			continue
		}
		got := Check(query, time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC))
		if (word == "-" && len(got) > 0) || (word != "-" && (len(got) != 1 || !strings.Contains(got[0], word))) {
			t.Errorf("Check(%q) = %q, want an objection to %s", query, got, word)
		}
	}
}

func TestEqual(t *testing.T) {
	f := func(a, b string, want bool) {
		t.Helper()
		if got := Equal(a, b); got != want {
			t.Errorf("Equal(%q, %q) = %v, want %v", a, b, got, want)
		}
	}
	f("view=stat&metric=a+b&also=mode%3Dsql%26by%3Dx", "also=by%3Dx%26mode%3Dsql&metric=a%20b&view=stat", true)
	f("metric=a", "metric=b", false)
	f("also=metric%3Da&also=metric%3Db", "also=metric%3Db&also=metric%3Da", false)
	f("by=a&by=b", "by=a&by=c", false)
}
