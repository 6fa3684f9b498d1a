package importer

import (
	"strings"
	"testing"
)

func TestImportWarnsOfBoundsWithoutTypes(t *testing.T) {
	_, out := newStore().run(t, `m{le="5"} 1 1767323045`+"\n", "--normalize-bounds")
	if !strings.Contains(out, "without a known type for m.") {
		t.Errorf("no warning:\n%s", out)
	}
}
