package model

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	// progressEvery is how often a step that has not ended is printed.
	progressEvery = time.Minute
	// reportMargin is the part of go test's -timeout that is kept for reporting a step and stopping the nodes.
	reportMargin = 30 * time.Second
)

var errTimeLimit = errors.New("go test's -timeout is about to expire")

// untilTimeLimit returns a context that ends before go test panics, which would lose the script and the nodes' logs.
func untilTimeLimit(t *testing.T) context.Context {
	t.Helper()
	deadline, isLimited := t.Deadline()
	if !isLimited {
		return t.Context()
	}
	ctx, cancel := context.WithDeadlineCause(t.Context(), deadline.Add(-reportMargin), errTimeLimit)
	t.Cleanup(cancel)
	return ctx
}

// progress says what a slow step waits for.
type progress struct {
	obstacle atomic.Pointer[error] // the outcome of the step's last attempt
}

func (p *progress) attempted(outcome error) { p.obstacle.Store(&outcome) }

// watch prints a line every progressEvery, until stop is called.
func (p *progress) watch(out io.Writer, name string) (stop func()) {
	p.attempted(nil)
	done := make(chan struct{})
	var printer sync.WaitGroup
	printer.Go(func() {
		for waited := progressEvery; ; waited += progressEvery {
			select {
			case <-done:
				return
			case <-time.After(progressEvery):
			}
			reason := "a request or a node's start has not returned"
			if err := *p.obstacle.Load(); err != nil {
				reason = err.Error()
			}
			_, _ = fmt.Fprintf(out, "%s has waited for %v: %.500s\n", name, waited, reason)
		}
	})
	return func() {
		close(done)
		printer.Wait()
	}
}

func TestSlowStepSaysWhatItWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		var p progress
		for _, took := range []time.Duration{59 * time.Second, 61 * time.Second} {
			stop := p.watch(&out, "monitoring")
			p.attempted(errors.New("no notification"))
			time.Sleep(took)
			stop()
		}
		if got, want := out.String(), "monitoring has waited for 1m0s: no notification\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
