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
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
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
	for _, seed := range testseed.Range(t, 20) {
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
		w.want(2, "rejected: 400 {3 1 3}")
		w.pass(2 * time.Minute)
		w.want(2, "")
	})
}

func TestRejectedRetryIsALossUnlessItMayBeStored(t *testing.T) {
	for mayBeStored, failure := range map[bool]string{false: "rejected: 400 {3 1 3}", true: ""} {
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
		w.want(1002, "backlog any more {2000 1000 3001}")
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
		w.want(int(w.state.End-dropped), fmt.Sprintf("backlog any more {%d ", dropped))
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
		if len(w.logged) != 1 || !strings.HasPrefix(w.logged[0], "up to 5 samples") {
			w.t.Errorf("the log has %q, want the discarded backlog", w.logged)
		}
		w.want(0, "") // It was not behind.
	})
}

func TestWritesAreOutgoing(t *testing.T) {
	next := inboundmock.NewMockRecorder(gomock.NewController(t))
	next.EXPECT().Record(gomock.Any(), inbound.RecordRequest{Rule: write.KeepValues.Outgoing()})
	r := sending.Recorder{Next: next}
	if _, err := r.Record(t.Context(), inbound.RecordRequest{Rule: write.KeepValues}); err != nil {
		t.Error(err)
	}
}

func TestResultsBeforeARestoreAreNotOutgoing(t *testing.T) {
	now := states.Clock{}.Now()
	f := func(restored, evaluated time.Duration, want write.Rule) {
		t.Helper()
		series, _ := metric.ParseSeriesKey("m")
		o, _ := metric.NewObservationAt(series, metric.Timestamp(now.Add(evaluated).UnixMicro()), 1)
		results := []metric.Observation{o}
		next := inboundmock.NewMockRecorder(gomock.NewController(t))
		next.EXPECT().Record(gomock.Any(), inbound.RecordRequest{Observations: results, Rule: want})
		r := sending.Recorder{
			Next: next, Clock: states.Clock{},
			RestoredAt: metric.Timestamp(now.Add(restored).UnixMicro()),
		}
		request := inbound.RecordRequest{Observations: results, Rule: write.KeepValues}
		if _, err := r.Record(t.Context(), request); err != nil {
			t.Error(err)
		}
	}
	f(-time.Minute, -time.Hour, write.KeepValues)
	f(-time.Hour, -time.Minute, write.KeepValues.Outgoing())
	f(time.Hour, 0, write.KeepValues.Outgoing())
}

func TestBlockedDestinationIsReportedAtOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		w.respond = unavailable
		w.store(5, 0, 1)
		w.pass(5 * time.Second)
		w.want(0, "")
		w.respond = func() outbound.SendResult {
			return outbound.SendResult{Err: errors.New("401"), Retry: true, IsBlocked: true}
		}
		w.pass(2 * time.Second)
		w.want(0, "samples wait: 401")
		w.respond = nil
		w.pass(2 * time.Second)
		w.want(5, "")
	})
}

func TestSmallerRequestSizeAppliesToAClaim(t *testing.T) {
	inWorld(t, func(w *world) {
		w.store(10, 0, 1)
		w.state.Cursors = []outbox.Cursor{{Destination: 1, Claimed: 10, RequestSamples: 5}}
		w.received = []int64{1, 2, 3, 4, 5} // the first request of the claim
		w.pass(5 * time.Second)
		w.want(10, "")
		if w.largest != 3 {
			w.t.Errorf("the largest request has %d samples, want 3", w.largest)
		}
	})
}

func TestLossIsReportedWhole(t *testing.T) {
	inWorld(t, func(w *world) {
		w.respond = func() outbound.SendResult { return outbound.SendResult{Err: errors.New("400"), Rejected: 3} }
		for range 25 {
			w.store(6, 0, 1)
			w.pass(time.Second)
		}
		w.pass(15 * time.Second)
		w.want(0, "{150 1 150}")
		total := 0
		for _, line := range w.logged {
			var samples int
			_, _ = fmt.Sscanf(line, "up to %d", &samples)
			total += samples
		}
		if total != 150 || len(w.logged) > 4 {
			w.t.Errorf("the log has %q, want few lines that add up to 150", w.logged)
		}
	})
}

func TestDiscardedBacklogIsALoss(t *testing.T) {
	inWorld(t, func(w *world) {
		w.respond = unavailable
		w.store(5, 0, 1)
		w.logTime = time.Minute
		w.isConfigured = false
		w.pass(20 * time.Second)
		w.store(7, 0, 1) // These were never meant for it.
		w.pass(15 * time.Minute)
		w.want(0, "central: dropped: the entry was removed, or has another name or URL {5 1 ")
		w.pass(2 * time.Minute)
		w.want(0, "")
	})
}
