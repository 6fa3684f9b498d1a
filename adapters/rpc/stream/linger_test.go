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

// discardingConn counts its writes, which it discards.
type discardingConn struct {
	net.Conn

	writes atomic.Int64
}

func (c *discardingConn) Write(data []byte) (int, error) {
	c.writes.Add(1)
	return len(data), nil
}

func TestSmallProposalsToABusyNodeTravelTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		conn := &discardingConn{Conn: near}
		p := NewProposals(conn, func(context.Context) {})
		var calls sync.WaitGroup
		submit := func(bytes int) {
			calls.Go(func() {
				commands := []outbound.ShardCommand{{Command: make([]byte, bytes)}}
				if err := p.Submit(context.Background(), frame.Propose, commands,
					func(int, []byte, error) {}); err != nil {
					t.Error(err)
				}
			})
			synctest.Wait()
		}
		want := func(writes int64, when string) {
			t.Helper()
			synctest.Wait()
			if got := conn.writes.Swap(0); got != writes {
				t.Errorf("%s: %d writes, want %d", when, got, writes)
			}
		}
		for range lingerCallsMin {
			submit(100)
			want(1, "with few calls in flight")
		}
		submit(100)
		submit(100)
		want(0, "with a busy node")
		if _, err := far.Write(appendFrame(nil, frame.ProposalOutcome, nil, 1)); err != nil {
			t.Error(err)
		}
		want(1, "after an outcome")
		submit(100)
		time.Sleep(lingerMax)
		want(1, "after the longest delay")
		submit(100)
		submit(lingerBytesMax)
		want(1, "with a large proposal")
		if err := p.Close(); err != nil {
			t.Error(err)
		}
		calls.Wait()
	})
}
