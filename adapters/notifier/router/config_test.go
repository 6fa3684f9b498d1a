package router

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestInvisibleCausesAreNamed(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "alertmanager.yml")
	for text, want := range map[string]string{
		"route:\n\treceiver: a\n":           "line 2 is indented with a tab",
		"route:\n\u00a0\u00a0receiver: a\n": "line 2 has a no-break space",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		err := new(Source).Load(path, "digest", "http://node", slog.New(slog.DiscardHandler))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
