package sending_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/sending/outboxfiles"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/application/sending"
	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// world is two nodes with one shard, its log, and a destination that rejects a whole request for one old sample. Tests
// hold its lock, except while time passes.
type world struct {
	sync.Mutex
	outbound.Ownership
	outbound.Proposer
	t       *testing.T
	nodes   [2]*member
	state   outbox.State
	logTime time.Duration // of the shard; that of records is 0

	owner, leader                   int
	isConfigured, isUnknown, isFull bool
	loseProposal                    func() (before, after bool)

	respond  func() outbound.SendResult // before the destination looks at a request
	largest  int                        // of the requests
	received []int64
	logged   []string
}

type member struct {
	*world
	service            *sending.Service
	id                 cluster.NodeID
	files              *outboxfiles.Store
	isDown, hasMovedOn bool
}

func inWorld(t *testing.T, test func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, isConfigured: true}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		w.Lock()
		defer w.Unlock()
		for i, name := range []string{"a", "b"} {
			m := &member{world: w, id: states.ID(t, name), files: outboxfiles.Open(vfs.NewMem(), "o", 1, zerolog.Nop())}
			m.service = sending.New(sending.Config{
				Self:         m.id,
				Shards:       []shard.ID{0},
				Cluster:      w,
				Owners:       m,
				Machine:      m,
				Outbox:       m.files,
				BytesMax:     1 << 20,
				Disk:         w,
				Destinations: w,
				Proposer:     w,
				Peers:        w,
				Observer:     w,
				Clock:        states.Clock{},
				Timer:        states.Clock{},
				Beat:         states.Clock{},
			})
			w.nodes[i] = m
			running.Go(func() { _ = m.service.Run(ctx) })
		}
		w.pass(time.Second)
		test(w)
	})
}

func (w *world) pass(d time.Duration) {
	w.Unlock()
	defer w.Lock()
	time.Sleep(d)
	synctest.Wait()
}

func locked[T any](w *world, read func() T) T {
	w.Lock()
	defer w.Unlock()
	return read()
}

// store appends samples, whose timestamps are their positions plus one, to the outboxes of some nodes.
func (w *world) store(samples int, nodes ...int) {
	r := outbox.Record{Range: outbox.Range{From: w.state.End, Until: w.state.End}}
	for range samples {
		r.Add(outbox.Sample{Key: []byte("m"), At: int64(r.Until) + 1, Previous: int64(r.Until)})
	}
	for _, i := range nodes {
		w.nodes[i].files.Append(0, r)
	}
	w.state.End = r.Until
}

func (w *world) Changed() <-chan struct{}       { return nil }
func (w *world) Offer(ownership.Kind, []uint64) {}
func (w *world) TaskFailed(string, error)       {}
func (w *world) NodeIDs() []cluster.NodeID      { return []cluster.NodeID{w.nodes[0].id, w.nodes[1].id} }

func (w *world) SamplesNotSent(_, reason string) {
	w.Lock()
	defer w.Unlock()
	w.logged = append(w.logged, reason)
}

func (w *world) IsShort() bool { return locked(w, func() bool { return w.isFull }) }

func (w *world) Leader(shard.ID) cluster.NodeID {
	return locked(w, func() cluster.NodeID { return w.nodes[w.leader].id })
}

func (m *member) Owns(ownership.Task) bool {
	return locked(m.world, func() bool { return m.nodes[m.owner] == m })
}

func (m *member) Outbox(shard.ID) outbox.Page {
	m.Lock()
	defer m.Unlock()
	if m.hasMovedOn {
		return outbox.Page{}
	}
	return outbox.Page{HasReplica: true, State: m.state, LogTime: m.logTime}
}

func (w *world) View() *ownership.View {
	w.Lock()
	defer w.Unlock()
	report := ownership.Report{Node: w.nodes[0].id, Status: ownership.Status{Rejected: w.isUnknown}}
	if w.isConfigured {
		report.Inventory = report.Inventory.With(ownership.Destination, []uint64{1})
	}
	return ownership.NewView(ownership.Reports{Live: []ownership.Report{report}})
}

func (w *world) Current() []outbound.Destination {
	if locked(w, func() bool { return w.isConfigured }) {
		return []outbound.Destination{w}
	}
	return nil
}

func (w *world) Settings() outbound.DestinationSettings {
	return outbound.DestinationSettings{
		ID: 1, Name: "central", RequestSamples: 3, BatchWait: time.Second, HasExemplars: true,
		Backoff: backoff.Exponential{First: time.Second, Max: time.Second},
	}
}

type request struct {
	to      *world
	samples []outbox.Sample
}

func (w *world) NewRequest(samples []outbox.Sample) outbound.SendRequest { return request{w, samples} }

func (r request) Send(context.Context) outbound.SendResult {
	w, samples := r.to, r.samples
	w.Lock()
	defer w.Unlock()
	w.largest = max(w.largest, len(samples))
	if w.respond != nil {
		if result := w.respond(); result.Err != nil {
			return result
		}
	}
	if len(w.received) > 0 && samples[0].At <= w.received[len(w.received)-1] {
		return outbound.SendResult{Err: errors.New("out of order"), Rejected: len(samples), MayBeDuplicate: true}
	}
	for _, s := range samples {
		w.received = append(w.received, s.At)
	}
	return outbound.SendResult{Sent: len(samples)}
}

func (w *world) Propose(_ context.Context, _ shard.ID, data []byte) ([]byte, error) {
	w.Lock()
	defer w.Unlock()
	var before, after, isApplied bool
	if w.loseProposal != nil {
		before, after = w.loseProposal()
	}
	_, body, _ := command.DecodeHeader(data)
	change, err := command.DecodeMoveCursor(body)
	if !before {
		w.state, isApplied = w.state.With(change)
	}
	switch {
	case before || after:
		return nil, outbound.ErrAmbiguous
	case isApplied:
		return command.AppendOutcome(nil, command.Outcome{Verdict: command.Applied}), err
	}
	return command.AppendOutcome(nil, command.Outcome{Verdict: command.Absent}), err
}

func (w *world) At(id cluster.NodeID) outbound.Node {
	return peer{of: w.nodes[slices.Index(w.NodeIDs(), id)]}
}

type peer struct {
	outbound.Node
	of *member
}

func (p peer) Outbox(ctx context.Context, id shard.ID, r outbox.Range) (outbox.Page, error) {
	if locked(p.of.world, func() bool { return p.of.isDown }) {
		return outbox.Page{}, errors.New("unreachable")
	}
	return p.of.service.Outbox(ctx, id, r)
}
