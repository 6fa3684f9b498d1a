package read

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
)

// TestFewStatementsForFewSeries checks that every series is selected, with few distinct statements.
func TestFewStatementsForFewSeries(t *testing.T) {
	statements := map[string]bool{}
	var ids []catalog.SeriesID
	for n := range catalog.SeriesID(fewMax) {
		ids = append(ids, 3*n)
		var a parameters
		text := few(&a, ids)
		statements[text] = true
		if got, want := len(a), strings.Count(text, "$"); got != want {
			t.Errorf("%d series: %d parameters in %q", n+1, got, text)
		}
		for _, id := range ids {
			if !slices.Contains(a, any(int64(id))) {
				t.Errorf("%d series: %v lacks %d", n+1, a, id)
			}
		}
		for _, arg := range a {
			if id, _ := arg.(int64); !slices.Contains(ids, catalog.SeriesID(id)) {
				t.Errorf("%d series: %v names one more", n+1, a)
			}
		}
	}
	if len(statements) != 7 {
		t.Errorf("%d statements, want 7", len(statements))
	}
}
