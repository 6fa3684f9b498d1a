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
