package stream_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/stream"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// narrowConn reads a megabit a second, in virtual time.
type narrowConn struct{ net.Conn }

func (c narrowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	time.Sleep(time.Duration(n) * 8 * time.Microsecond)
	return n, err
}

func controlMessage(kind raftpb.MessageType) message {
	return message{Message: &raftpb.Message{Type: kind.Enum(), To: new(uint64(2))}}
}

func TestControlMessagesDoNotWaitForEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		far, seen := make(chan net.Conn, 4), &counter{}
		a, s := start(t, stream.Config{Dial: pipes(far), Observer: seen}), newSink(t)
		send(a, appendTo(2, 1, make([]byte, 4<<20)), appendTo(2, 2, make([]byte, 4<<20)))
		s.serve(t, narrowConn{<-far})
		s.serve(t, narrowConn{<-far})
		for _, kind := range []raftpb.MessageType{raftpb.MsgHeartbeat, raftpb.MsgVote, raftpb.MsgReadIndexResp} {
			began := time.Now()
			send(a, controlMessage(kind))
			if got := (<-s.got).Message.GetType(); got != kind || time.Since(began) > time.Millisecond {
				t.Fatalf("%v after %v, want %v without a delay", got, time.Since(began), kind)
			}
		}
		time.Sleep(2 * time.Minute)
		if len(s.got) != 2 || seen.disconnected.Load() > 0 {
			t.Errorf("%d of 2 appends arrived, and the link broke %d times", len(s.got), seen.disconnected.Load())
		}
	})
}

func TestConfirmationFlushesDelayedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		far := make(chan net.Conn, 4)
		a, s := start(t, stream.Config{Dial: pipes(far)}), newSink(t)
		send(a, appendTo(2, 1, nil))
		s.serveBoth(t, far)
		<-s.got
		synctest.Wait()
		a.Send(1, appendTo(2, 2, nil).Message, time.Second)
		send(a, controlMessage(raftpb.MsgReadIndexResp))
		synctest.Wait()
		if len(s.got) != 2 {
			t.Errorf("%d messages have arrived, want 2", len(s.got))
		}
	})
}

type stallingConn struct {
	net.Conn
	stalled *atomic.Bool
}

func (c stallingConn) IsStalled() bool { return c.stalled.Load() }

func TestHeartbeatsPauseWhileNoEntriesArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSink(t)
		dial := s.dialPipe(t)
		var stalled atomic.Bool
		stalled.Store(true)
		a := start(t, stream.Config{Dial: func(ctx context.Context, node cluster.NodeID) (net.Conn, error) {
			conn, err := dial(ctx, node)
			return stallingConn{conn, &stalled}, err
		}})
		send(a, controlMessage(raftpb.MsgHeartbeat))
		for want := range 2 {
			time.Sleep(time.Second) // virtual
			if len(s.got) != want {
				t.Errorf("stalled=%v: %d heartbeats, want %d", stalled.Load(), len(s.got), want)
			}
			stalled.Store(false)
		}
	})
}
