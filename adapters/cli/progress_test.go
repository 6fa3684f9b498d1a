package cli

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/creack/pty"
)

// screen records what is written to a terminal.
type screen struct {
	bytes.Buffer
	terminal *os.File
}

func (s *screen) Fd() uintptr { return s.terminal.Fd() }

// TestProgressShowsTheTimeLeft uses work whose size is unknown at the start.
func TestProgressShowsTheTimeLeft(t *testing.T) {
	terminal := openTerminal(t)
	synctest.Test(t, func(t *testing.T) {
		out := &screen{terminal: terminal}
		p := NewProgress(out, -1)
		p.Step("copying")
		p.Expect(400 << 20)
		for range 10 {
			time.Sleep(time.Second)
			p.Count(10 << 20)
		}
		time.Sleep(2 * progressInterval) // until it is drawn
		p.End()
		time.Sleep(time.Second) // until nothing draws any more
		if drawn := out.String(); !strings.Contains(drawn, "25%") || !strings.Contains(drawn, "10 MiB/s") ||
			!strings.Contains(drawn, ":30s]") {
			t.Errorf("drawn %q, want a quarter of the work at 10 MiB/s and 30 s left", drawn)
		}
	})
}

func openTerminal(t *testing.T) *os.File {
	t.Helper()
	keys, terminal, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = keys.Close()
		_ = terminal.Close()
	})
	return terminal
}

// TestProgressEnds checks that nothing is drawn after End, so that a command's output is not overwritten.
func TestProgressEnds(t *testing.T) {
	terminal := openTerminal(t)
	for name, work := range map[string]func(p *Progress){
		"of unknown length": func(*Progress) {},
		"of known length":   func(p *Progress) { p.Expect(1000) },
		"that is empty":     func(p *Progress) { p.Expect(0) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				out := &screen{terminal: terminal}
				p := NewProgress(out, -1)
				p.Step("copying")
				time.Sleep(time.Second)
				work(p)
				p.End()
				drawn := out.String()
				if !strings.Contains(drawn, "copying") ||
					strings.TrimSpace(drawn[strings.LastIndexByte(strings.TrimSuffix(drawn, "\r"), '\r'):]) != "" {
					t.Errorf("drawn %q, want the step, and an empty line in the end", drawn)
				}
				time.Sleep(time.Second)
				if more := out.String()[len(drawn):]; more != "" {
					t.Errorf("after End it drew %q", more)
				}
			})
		})
	}
}
