package process

import (
	"slices"
	"strings"
	"testing"
)

func TestFiniteJSONInAnyPieces(t *testing.T) {
	const rows = "[\n{\"a\":1e-5,\"b\":true},\n{\"NaN\":%,\"c\":\"\\\" inf\"},\n{\"d\":\"x\"},\n{\"e\":[%]}\n]\n"
	for _, number := range []string{"NaN", "-nan", "Infinity", "-inf"} {
		text, want := strings.ReplaceAll(rows, "%", number), strings.ReplaceAll(rows, "%", "null")
		for size := 1; size <= len(text); size++ {
			var got strings.Builder
			f := &finiteJSON{to: &got}
			for piece := range slices.Chunk([]byte(text), size) {
				if _, err := f.Write(piece); err != nil {
					t.Fatal(err)
				}
			}
			if got.String() != want {
				t.Fatalf("in pieces of %d bytes:\n%s, want\n%s", size, got.String(), want)
			}
		}
	}
}
