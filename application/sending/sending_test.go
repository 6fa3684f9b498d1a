package sending_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/sending"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

func unavailable() outbound.SendResult {
	return outbound.SendResult{Err: errors.New("503"), Retry: true, MayBeStored: true}
}

// want checks the number of received samples, and a part of the nodes' failures; "" means none.
func (w *world) want(received int, failure string) {
	w.t.Helper()
	w.Unlock()
	failures := append(w.nodes[0].service.Failures(), w.nodes[1].service.Failures()...)
	w.Lock()
	if len(w.received) != received || !strings.Contains(fmt.Sprint(failures), failure) ||
		(failure == "" && failures != nil) {
		w.t.Fatalf("received %d with failures %v, want %d with %q", len(w.received), failures, received, failure)
	}
}

func TestRepetitionsCostNoSample(t *testing.T) {
	for seed := range uint64(20) {
		inWorld(t, func(w *world) {
			w.t.Log("seed", seed)
			random := rand.New(rand.NewPCG(seed, 0))
			w.loseProposal = func() (before, after bool) { return random.IntN(4) == 0, random.IntN(4) == 0 }
			w.respond = func() outbound.SendResult {
				return []outbound.SendResult{{}, {}, unavailable()}[random.IntN(3)]
			}
			for range 50 {
				w.store(1+random.IntN(7), random.IntN(2), random.IntN(2))
				w.owner = random.IntN(2)
				w.pass(time.Duration(random.IntN(5000)) * time.Millisecond)
			}
			w.pass(5 * time.Minute)
			w.want(int(w.state.End), "")
			if size := w.nodes[0].service.OutboxBytes() + w.nodes[1].service.OutboxBytes(); size != 0 {
				w.t.Errorf("the outboxes still have %d bytes", size)
			}
		})
	}
}

func TestRetryAfterIsHonoured(t *testing.T) {
	inWorld(t, func(w *world) {
		w.respond = func() outbound.SendResult {
			w.respond = nil
			return outbound.SendResult{Err: errors.New("429"), Retry: true, RetryAfter: 100 * time.Second}
		}
		w.store(2, 0, 1)
		w.pass(99 * time.Second)
		w.want(0, "central: 1 min behind: 429")
		w.pass(5 * time.Second)
		w.want(2, "")
	})
}

func TestRejectionIsReportedAndNotRetried(t *testing.T) {
	inWorld(t, func(w *world) {
		w.respond = func() outbound.SendResult {
			w.respond = nil
			return outbound.SendResult{Err: errors.New("400"), Rejected: 3, MayBeDuplicate: true}
		}
		w.store(5, 0, 1)
		w.pass(14 * time.Minute)
		w.want(2, "3 samples were rejected: 400")
		w.pass(2 * time.Minute)
		w.want(2, "")
	})
}

func TestRejectedRetryIsALossUnlessItMayBeStored(t *testing.T) {
	for mayBeStored, failure := range map[bool]string{false: "3 samples were rejected", true: ""} {
		inWorld(t, func(w *world) {
			results := []outbound.SendResult{
				{Err: errors.New("first"), Retry: true, MayBeStored: mayBeStored},
				{Err: errors.New("refused"), Retry: true},
				{Err: errors.New("400"), Rejected: 3, MayBeDuplicate: true},
			}
			w.respond = func() outbound.SendResult {
				next := results[0]
				results = results[1:]
				return next
			}
			w.store(3, 0, 1)
			w.pass(time.Minute)
			w.want(0, failure)
		})
	}
}

func TestBacklogFollowsItsShard(t *testing.T) {
	inWorld(t, func(w *world) {
		w.respond = unavailable
		w.store(5, 0)
		w.nodes[0].hasMovedOn = true
		w.leader = 1
		w.pass(30 * time.Second)
		if w.nodes[0].service.OutboxBytes() == 0 {
			w.t.Fatal("the former replica has removed samples that were not sent")
		}
		w.nodes[0].isDown = true
		w.owner = 1
		w.pass(5 * time.Second)
		w.respond = nil
		w.pass(5 * time.Second)
		w.want(5, "")
		if size := w.nodes[0].service.OutboxBytes(); size != 0 {
			w.t.Errorf("the former replica still has %d bytes", size)
		}
	})
}

func TestGapWaitsForANodeAndIsThenReported(t *testing.T) {
	inWorld(t, func(w *world) {
		w.nodes[1].isDown = true
		w.isFull = true
		w.store(1000, 0, 1)
		w.store(2000, 1)
		w.store(2, 0, 1)
		w.pass(4 * time.Minute)
		w.want(1000, "on no node that responds")
		w.pass(2 * time.Minute)
		w.want(1002, "2000 samples were dropped: shard 0 after 1970-01-01T00:00:01Z until 1970-01-01T00:00:03Z")
	})
}

func TestBacklogIsBounded(t *testing.T) {
	inWorld(t, func(w *world) {
		w.respond = unavailable
		w.store(1, 0, 1)
		w.pass(5 * time.Second) // The stream now retries, so it cannot find the gap before the receiver is back.
		for w.nodes[0].service.OutboxBytes() < 3<<19 {
			w.store(10_000, 0, 1)
		}
		w.pass(3 * time.Second)
		if size := w.nodes[0].service.OutboxBytes(); size > 1<<20 || size < 1<<19 {
			w.t.Fatalf("the outbox has %d bytes, want nearly 1 MiB", size)
		}
		w.pass(time.Minute)
		w.want(0, "the backlog has reached")
		w.respond = nil
		w.pass(time.Minute)
		w.Unlock()
		dropped := w.nodes[0].service.Status()[0].Dropped
		w.Lock()
		w.want(int(w.state.End-dropped), "samples were dropped")
	})
}

func TestCursorIsRemovedOnlyWithProof(t *testing.T) {
	inWorld(t, func(w *world) {
		f := func(d time.Duration, want int) {
			w.t.Helper()
			w.pass(d)
			if len(w.state.Cursors) != want {
				w.t.Fatalf("cursors %v, want %d", w.state.Cursors, want)
			}
		}
		w.isConfigured = false
		w.isUnknown = true
		f(time.Hour, 1)
		w.store(5, 0, 1)
		w.isUnknown = false
		f(50*time.Second, 1)
		f(30*time.Second, 0)
		if len(w.logged) != 1 || !strings.HasPrefix(w.logged[0], "5 samples were dropped") {
			w.t.Errorf("the log has %q, want the discarded backlog", w.logged)
		}
		w.level--
		w.isConfigured = true
		f(time.Minute, 0)
		w.want(0, "needs format level 7")
	})
}

func TestWritesAreOutgoingFromTheirLevelOn(t *testing.T) {
	for level, want := range map[cluster.FormatLevel]write.Rule{6: write.KeepValues, 7: write.KeepValues.Outgoing()} {
		next := inboundmock.NewMockRecorder(gomock.NewController(t))
		next.EXPECT().Record(gomock.Any(), inbound.RecordRequest{Rule: want})
		r := sending.Recorder{Next: next, Features: level}
		if _, err := r.Record(t.Context(), inbound.RecordRequest{Rule: write.KeepValues}); err != nil {
			t.Error(err)
		}
	}
}
