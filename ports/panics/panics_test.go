package panics_test

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

func culprit() { panic("secret") }

func TestPanicReachesTheTaskThroughItsGoroutines(t *testing.T) {
	finished := false
	err := panics.Catch(func() error {
		var outer, inner panics.Group
		outer.Go(func() {
			inner.Go(culprit)
			inner.Wait()
		})
		outer.Go(func() { finished = true })
		outer.Wait()
		return nil
	})
	if !errors.Is(err, panics.ErrPanic) || !finished {
		t.Fatalf("Catch = %v, other goroutine finished: %v; want ErrPanic and true", err, finished)
	}
	for _, text := range []string{"secret", "culprit"} {
		if strings.Count(err.Error(), text) != 1 || strings.Contains(fault.From(err).Message(), text) {
			t.Errorf("Catch = %v, want %q once, and only in the cause", err, text)
		}
	}
}

func TestCatchKeepsErrors(t *testing.T) {
	for _, want := range []error{nil, io.EOF} {
		if got := panics.Catch(func() error { return want }); !errors.Is(got, want) {
			t.Errorf("Catch = %v, want %v", got, want)
		}
	}
}
