package admit

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const (
	mib     = 1 << 20
	waitMax = 30 * time.Second
)

var limits = Limits{Lane: 64 * mib, Parked: 64 * mib, Read: 384 * mib}

// read is a ticket whose first Add runs in the background.
type read struct {
	*Ticket
	result      chan error
	interrupted atomic.Bool
}

// begin returns once the read is admitted, is rejected or waits.
func begin(t *testing.T, g *Gate, kept, weight int64) *read {
	t.Helper()
	r := &read{result: make(chan error, 1)}
	_, r.Ticket = g.Open(t.Context(), Options{WaitMax: waitMax, Interrupt: func() { r.interrupted.Store(true) }})
	r.Keep(kept)
	r.add(weight)
	return r
}

func (r *read) add(weight int64) {
	go func() { r.result <- r.Add(weight) }()
	synctest.Wait()
}

var errWaits = errors.New("it waits")

func (r *read) expect(t *testing.T, want error) *read {
	t.Helper()
	synctest.Wait()
	got := errWaits
	select {
	case got = <-r.result:
	default:
	}
	if !errors.Is(got, want) {
		t.Fatalf("the read got %v, want %v", got, want)
	}
	return r
}

func TestLighterReadsDoNotWaitForHeavierOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(limits)
		begin(t, g, 0, 300*mib).expect(t, nil) // more than the whole
		begin(t, g, 0, 20*mib).expect(t, errWaits)
		for range 4 {
			begin(t, g, 0, mediumBytesMax).expect(t, nil)
		}
		begin(t, g, 0, 2*mib).expect(t, errWaits)
		for range 32 {
			begin(t, g, 0, smallBytesMax).expect(t, nil)
		}
		begin(t, g, 0, FreeBytes+1).expect(t, errWaits)
		begin(t, g, 0, FreeBytes).expect(t, nil)
		if got, want := g.Stats(), (Stats{Waiting: 3, Delayed: 3}); got != want {
			t.Errorf("Stats=%+v, want %+v", got, want)
		}
	})
}

func TestHeaviestReadRunsAloneInItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(limits)
		first := begin(t, g, 0, 20*mib).expect(t, nil)
		whole := begin(t, g, 0, limits.Read).expect(t, errWaits)
		first.Close()
		whole.expect(t, nil)
		next := begin(t, g, 0, 20*mib).expect(t, errWaits)
		whole.Close()
		next.expect(t, nil)
		begin(t, g, 0, limits.Read+1).expect(t, ErrTooHeavy)
	})
}

func TestWaitEndsAtTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(limits)
		begin(t, g, 0, 40*mib).expect(t, nil)
		late := begin(t, g, 0, 30*mib)
		time.Sleep(waitMax - time.Millisecond)
		late.expect(t, errWaits)
		behind := begin(t, g, 0, 20*mib).expect(t, errWaits)
		time.Sleep(time.Millisecond)
		late.expect(t, ErrBusy)
		behind.expect(t, nil)
		if got, want := g.Stats(), (Stats{Delayed: 2, Rejected: 1}); got != want {
			t.Errorf("Stats=%+v, want %+v", got, want)
		}
	})
}

func TestLighterReadPassesABacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(limits)
		var backlog []*read
		for range 100 {
			backlog = append(backlog, begin(t, g, 0, mediumBytesMax))
		}
		light := begin(t, g, 0, 4*mib).expect(t, errWaits)
		backlog[0].expect(t, nil).Close()
		light.expect(t, nil)
	})
}

func TestGrowingReadsDoNotWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(limits)
		a, b := begin(t, g, 0, 30*mib).expect(t, nil), begin(t, g, 0, 30*mib).expect(t, nil)
		later := begin(t, g, 0, 30*mib)
		a.add(100 * mib)
		b.add(100 * mib)
		a.expect(t, nil)
		b.expect(t, errWaits)
		a.Close()
		b.expect(t, nil)
		later.expect(t, errWaits)
		b.Subtract(100 * mib)
		later.expect(t, nil)
	})
}

func TestFullQueueRejectsTheCostliest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(limits)
		begin(t, g, 0, 64*mib).expect(t, nil)
		large := begin(t, g, 40*mib, 50*mib).expect(t, errWaits)
		begin(t, g, 30*mib, 60*mib).expect(t, errWaits)
		large.expect(t, ErrBusy)
		heaviest := begin(t, g, 0, 70*mib)
		for range ParkedMax - 2 {
			begin(t, g, 0, 20*mib)
		}
		heaviest.expect(t, errWaits)
		begin(t, g, 0, 80*mib).expect(t, ErrBusy)
		begin(t, g, 0, 20*mib).expect(t, errWaits)
		heaviest.expect(t, ErrBusy)
		if large.interrupted.Load() {
			t.Error("a read that waited was interrupted, and cannot report its error")
		}
	})
}

func TestSlowClientsGiveWay(t *testing.T) {
	for weight, wantEnded := range map[int64]bool{60 * mib: false, 100 * mib: true} {
		synctest.Test(t, func(t *testing.T) {
			g := NewGate(limits)
			slow := begin(t, g, 0, weight).expect(t, nil)
			next := begin(t, g, 0, 60*mib)
			for range 10 {
				next.expect(t, errWaits)
				done := slow.AwaitClient()
				time.Sleep(SlowAfter/10 + time.Millisecond)
				done()
				time.Sleep(time.Second) // it computes
			}
			next.expect(t, nil)
			isEnded := errors.Is(slow.Explain(context.Canceled), ErrBusy)
			if isEnded != wantEnded || slow.interrupted.Load() != wantEnded {
				t.Errorf("a slow read of %d MiB has ended: %v, want %v", weight/mib, isEnded, wantEnded)
			}
		})
	}
}

func TestSlowClientIsLeftAloneWhileNobodyWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := begin(t, NewGate(limits), 0, 300*mib).expect(t, nil)
		defer slow.AwaitClient()()
		time.Sleep(time.Hour)
		if slow.interrupted.Load() || slow.ctx.Err() != nil {
			t.Error("the read has ended")
		}
	})
}

func TestParkedReadLeavesItsLane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(limits)
		parked := begin(t, g, 40*mib, 64*mib).expect(t, nil)
		next := begin(t, g, 0, 64*mib).expect(t, errWaits)
		parked.Park()
		next.expect(t, nil)
		begin(t, g, 30*mib, 64*mib).expect(t, errWaits)
		if err := context.Cause(parked.ctx); !errors.Is(err, ErrBusy) {
			t.Errorf("the read that keeps most has the cause %v, want %v", err, ErrBusy)
		}
	})
}

// TestRandomReadsAllEnd has no deadlines, so that synctest reports a deadlock.
func TestRandomReadsAllEnd(t *testing.T) {
	const weightMax = 3 << 26
	for _, seed := range testseed.Range(t, 20) {
		synctest.Test(t, func(t *testing.T) {
			g := NewGate(limits)
			var inUse atomic.Int64
			var reads sync.WaitGroup
			for i := range uint64(200) {
				reads.Go(func() {
					r := rand.New(rand.NewPCG(seed, i))
					_, ticket := g.Open(t.Context(), Options{})
					defer ticket.Close()
					var weight int64
					for range 3 {
						more := r.Int64N(1 << (14 + r.IntN(13)))
						if err := ticket.Add(more); err != nil {
							t.Error(err)
						}
						weight += more
						if total := inUse.Add(weight); total > 200*FreeBytes+limits.Lane*3/2+weightMax {
							t.Errorf("seed %d: %d MiB are in use", seed, total/mib)
						}
						time.Sleep(time.Duration(r.IntN(1000)))
						inUse.Add(-weight)
					}
				})
			}
			reads.Wait()
			if held := g.mu.small.held + g.mu.medium.held + g.mu.heavy.held; held != 0 || len(g.mu.parked) != 0 {
				t.Errorf("seed %d: %d bytes and %d parked reads are left", seed, held, len(g.mu.parked))
			}
		})
	}
}
