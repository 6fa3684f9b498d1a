package params

import (
	"strings"
	"testing"
)

// TestAdviceOnLongConditionsIsShort has the conditions whose errors propose another spelling.
func TestAdviceOnLongConditionsIsShort(t *testing.T) {
	long := strings.Repeat("x", 100_000)
	for _, text := range []string{`a="` + long + `"`, long + `="b"`, long + "=", long + ">5", "a==" + long} {
		if _, err := parseCondition(text); err == nil || len(err.Error()) > 4096 {
			t.Errorf("%.20s…: %.200v, want a short error", text, err)
		}
	}
}
