package hostile

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// TestTagsOfTheirOwn queries a metric whose series all have distinct tag keys, as a table with a column per tag. The
// tags arrive in the order that once made the node insert each one at the front.
func TestTagsOfTheirOwn(t *testing.T) {
	_, c := start(t)
	const series, tags = 100, 30
	var lines strings.Builder
	for i := range series {
		fmt.Fprintf(&lines, "wide,a%05d=v", i)
		for k := range tags {
			fmt.Fprintf(&lines, ",z%05d=v", series*tags-i*tags-k)
		}
		lines.WriteString(" value=1\n")
	}
	expect(t, c, http.StatusNoContent, "POST", "/write", lines.String())
	for _, format := range []string{"csv", "parquet"} {
		a := expect(t, c, http.StatusUnprocessableEntity, "GET", "/samples?metric=wide&format="+format, "")
		if !strings.Contains(a.Body, "too_many_columns") {
			t.Errorf("%s: %s", format, a.Body)
		}
	}
	expect(t, c, http.StatusOK, "GET", "/samples?metric=wide", "")
}
