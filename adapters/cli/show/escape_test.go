package show

import (
	"strings"
	"testing"
)

func TestEscape(t *testing.T) {
	const text, want = "a\x00\x1b[2J\u009b\u202e\r\té\n", `a\u0000\u001b[2J\u009b\u202e\u000d` + "\té\n"
	if got := Escape(text); got != want {
		t.Errorf("Escape=%q, want %q", got, want)
	}
	var out strings.Builder
	w := NewEscaper(&out)
	for _, c := range []byte(text) { // Writes may end inside a character.
		if _, err := w.Write([]byte{c}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil || out.String() != want {
		t.Errorf("the writer gives %q, %v, want %q", out.String(), err, want)
	}
}

func TestCSVCellsStayText(t *testing.T) {
	table := Table{Columns: []string{"=a"}, Rows: [][]any{{"=1+1"}, {"@x"}, {"\x1b[2J"}, {"-1"}, {"+Inf"}, {-2.5}}}
	var out strings.Builder
	const want = "'=a\n'=1+1\n'@x\n\\u001b[2J\n-1\n+Inf\n-2.5\n"
	if err := table.CSV(&out); err != nil || out.String() != want {
		t.Errorf("CSV=%q, %v, want %q", out.String(), err, want)
	}
}
