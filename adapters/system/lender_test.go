package system

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type fakeMemory struct{ live, cached, garbage atomic.Int64 }

func (m *fakeMemory) Usage() (used, reclaimable int64) {
	return m.live.Load() + m.cached.Load() + m.garbage.Load(), m.cached.Load()
}

func (m *fakeMemory) Reclaim(context.Context) {
	m.cached.Store(0)
	m.garbage.Store(0)
}

func TestLending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var memory fakeMemory
		memory.live.Store(300)
		memory.cached.Store(200)
		l := NewLender(1000, &memory)
		go func() { _ = l.Run(t.Context(), NewClock()) }()
		synctest.Wait()
		bodies := l.Account(100)
		statements := l.ExternalAccount(50)
		f := func(a *Account, bytes int64, want error, wantCached int64) {
			t.Helper()
			err := a.Take(bytes)
			if err == nil && a == bodies {
				memory.live.Add(bytes)
			}
			time.Sleep(2 * measureInterval)
			synctest.Wait()
			if cached := memory.cached.Load(); !errors.Is(err, want) || cached != wantCached {
				t.Fatalf("Take(%d)=%v with %d cached, want %v with %d", bytes, err, cached, want, wantCached)
			}
		}
		f(statements, 300, nil, 200) // unused memory is lent first,
		f(statements, 400, nil, 0)   // then that of caches
		f(statements, 1, ErrMemoryShort, 0)
		f(bodies, 100, nil, 0) // a share is always available
		f(bodies, 1, ErrMemoryShort, 0)
		f(statements, -700, nil, 0)
		f(bodies, 600, nil, 0) // what is both held and measured counts once
		memory.garbage.Store(400)
		f(bodies, -700, nil, 0)
		f(bodies, 500, ErrMemoryShort, 0)
		f(bodies, 500, nil, 0) // the rejection has freed the garbage
	})
}

func TestLoanEndsWhenReclaimingFallsBehind(t *testing.T) {
	var memory fakeMemory
	statements := NewLender(1000, &memory).ExternalAccount(50)
	if err := statements.Take(600); err != nil {
		t.Fatal(err)
	}
	memory.cached.Store(500)
	if err := statements.Take(0); !errors.Is(err, ErrMemoryShort) {
		t.Errorf("Take(0)=%v with 1100 of 1000 bytes in use, want %v", err, ErrMemoryShort)
	}
}

func TestBuffersKeepMemoryFreeToDouble(t *testing.T) {
	var memory fakeMemory
	l := NewLender(1000, &memory)
	if err := l.BufferAccount(0).Take(100); err != nil {
		t.Fatal(err)
	}
	memory.live.Store(600)
	statements := l.ExternalAccount(0)
	if over, within := statements.Take(201), statements.Take(200); over == nil || within != nil {
		t.Errorf("Take(201)=%v and Take(200)=%v, want only the second to succeed", over, within)
	}
}

func TestOnlyWhatCanFitIsToldToRetry(t *testing.T) {
	l := NewLender(1000, nil)
	f := func(a *Account, bytes int64, want error) {
		t.Helper()
		if err := a.Take(bytes); !errors.Is(err, want) {
			t.Errorf("Take(%d)=%v, want %v", bytes, err, want)
		}
	}
	f(l.BufferAccount(10), 1001, ErrNeverFits)
	limited := l.LimitedAccount(10, 500)
	f(limited, 501, ErrNeverFits)
	f(limited, 1, nil)
	f(limited, 500, ErrMemoryShort)
	f(limited, -1, nil)
	f(limited, 500, nil)
}
