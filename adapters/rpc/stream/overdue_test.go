package stream

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestOnlyOverdueResponsesStartACheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		var begun, canceled atomic.Int64
		p := NewProposals(&discardingConn{Conn: near}, func(ctx context.Context) {
			begun.Add(1)
			<-ctx.Done()
			canceled.Add(1)
		})
		var calls sync.WaitGroup
		submit := func() {
			calls.Go(func() {
				err := p.Submit(t.Context(), frame.Propose, []outbound.ShardCommand{{}}, func(int, []byte, error) {})
				if err != nil {
					t.Error(err)
				}
			})
		}
		receive := func(kind frame.Kind, number ...uint64) {
			time.Sleep(overdueAfter * 3 / 4)
			if _, err := far.Write(appendFrame(nil, kind, nil, number...)); err != nil {
				t.Error(err)
			}
		}
		heartbeats := func() {
			for range 30 {
				receive(frame.Alive)
			}
		}
		want := func(when string, wantBegun, wantCanceled int64) {
			t.Helper()
			synctest.Wait()
			if begun.Load() != wantBegun || canceled.Load() != wantCanceled || !p.IsUsable() {
				t.Errorf("%s: %d checks, %d canceled, open %v; want %d, %d, true",
					when, begun.Load(), canceled.Load(), p.IsUsable(), wantBegun, wantCanceled)
			}
		}
		heartbeats()
		want("idle", 0, 0)
		for range 10 {
			submit()
		}
		for number := range uint64(9) {
			receive(frame.ProposalOutcome, number+1)
		}
		want("with slow responses", 0, 0)
		heartbeats()
		want("with heartbeats alone", 1, 0)
		receive(frame.ProposalOutcome, 10)
		heartbeats()
		want("after the last response", 1, 1)
		submit()
		heartbeats()
		want("a second time", 2, 1)
		if err := p.Close(); err != nil {
			t.Error(err)
		}
		calls.Wait()
	})
}
