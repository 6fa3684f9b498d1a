package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestHangupReloads turns on the log of requests with SIGHUP, which must not end the server.
func TestHangupReloads(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "options")
	write := func(content string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("")
	p := start(t, t.TempDir(), "CONFIG_FILE="+file, "SHARDS=1")
	c := connect(t, p)
	do(t, c, 200, "GET", "/series", "")
	if log := p.Log(); strings.Contains(log, `"/series"`) {
		t.Errorf("a request is in the log at level info:\n%s", log)
	}
	write("LOG_LEVEL=debug\n")
	if err := p.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(30 * time.Second); !strings.Contains(p.Log(), `"/series"`); {
		if time.Now().After(deadline) {
			t.Fatalf("no request is in the log at level debug:\n%s", p.Log())
		}
		do(t, c, 200, "GET", "/series", "")
	}
}
