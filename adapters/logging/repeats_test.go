package logging

import (
	"bytes"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
)

// written has what was written, by any goroutine, since the last take.
type written struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (w *written) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text.Write(line)
}

func (w *written) take() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	defer w.text.Reset()
	return w.text.String()
}

func TestRepeatedLinesAreWrittenOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out written
		repeats := NewRepeatFilter(&out)
		log := zerolog.New(repeats)
		check := func(step string, want ...string) {
			t.Helper()
			synctest.Wait()
			if got := out.take(); got != strings.Join(want, "\n")+strings.Repeat("\n", min(len(want), 1)) {
				t.Errorf("%s: logged\n%s\nwant\n%s", step, got, strings.Join(want, "\n"))
			}
		}
		warn := func(shard string, took int) {
			log.Warn().Str("shard", shard).Int("took", took).Str("request_id", strings.Repeat("x", took)).
				Msgf("failed after %d ms", took)
		}
		warn("1", 1)
		warn("2", 2)
		warn("1", 3)
		warn("1", 4)
		log.Debug().Msg("d")
		log.Debug().Msg("d")
		check("at once", `{"level":"warn","shard":"1","took":1,"request_id":"x","message":"failed after 1 ms"}`,
			`{"level":"warn","shard":"2","took":2,"request_id":"xx","message":"failed after 2 ms"}`,
			`{"level":"debug","message":"d"}`, `{"level":"debug","message":"d"}`)
		time.Sleep(time.Minute)
		check("a minute later",
			`{"level":"warn","shard":"1","took":4,"request_id":"xxxx","message":"failed after 4 ms","repeated":2}`)
		warn("1", 5)
		warn("2", 6)
		check("then", `{"level":"warn","shard":"2","took":6,"request_id":"xxxxxx","message":"failed after 6 ms"}`)
		repeats.Close()
		check("at the end", `{"level":"warn","shard":"1","took":5,"request_id":"xxxxx","message":"failed after 5 ms"}`)
		warn("1", 7)
		warn("1", 7)
		if lines := strings.Count(out.take(), "\n"); lines != 2 {
			t.Errorf("%d lines after the end, want 2", lines)
		}
	})
}

// TestManyDifferentLines checks that no line is lost beyond repeatsMax.
func TestManyDifferentLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		repeats := NewRepeatFilter(&out)
		defer repeats.Close()
		log := zerolog.New(repeats)
		for i := range 2 * repeatsMax {
			log.Warn().Str("peer", strings.Repeat("x", i)).Msg("gone")
		}
		if lines := strings.Count(out.String(), "\n"); lines != 2*repeatsMax || len(repeats.mu.lines) != repeatsMax {
			t.Errorf("%d lines, %d remembered, want %d and %d", lines, len(repeats.mu.lines), 2*repeatsMax, repeatsMax)
		}
	})
}
