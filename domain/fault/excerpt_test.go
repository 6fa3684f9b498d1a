package fault

import (
	"strings"
	"testing"
)

func TestExcerpt(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "cpu": "cpu", "a\"b\n\xff": `a\"b\n?`, "é": "é",
		strings.Repeat("x", excerptBytesMax):         strings.Repeat("x", excerptBytesMax),
		strings.Repeat("x", excerptBytesMax+1):       strings.Repeat("x", excerptBytesMax) + "…",
		strings.Repeat("x", excerptBytesMax-1) + "é": strings.Repeat("x", excerptBytesMax-1) + "?…",
	} {
		if got := Excerpt([]byte(text)); got != want {
			t.Errorf("Of(%q) = %s, want %s", text, got, want)
		}
	}
}

func TestLongValuesKeepBothEnds(t *testing.T) {
	if got, want := Quote("a\"b\n"), `"a\"b\n"`; got != want {
		t.Errorf("Quote=%s, want %s", got, want)
	}
	long := "begin" + strings.Repeat("ü", 1<<20) + "end"
	for _, got := range []string{Quote(long), Shorten(long), Field(long, long, "less").Message()} {
		hasEnds := strings.Contains(got, "beginü") && strings.Contains(got, "ü…ü") && strings.Contains(got, "üend")
		if !hasEnds || len(got) > 3<<10 {
			t.Errorf("%d bytes: %.100s", len(got), got)
		}
	}
}
