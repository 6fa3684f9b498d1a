package rpc_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func testStatus() []outbound.ShardStatus {
	return []outbound.ShardStatus{
		{Shard: 1, Leader: true, Serving: true, LeaderReplica: 9, Term: 3, Commit: 8, Applied: 7},
		{Shard: 4, Learner: true},
	}
}

func TestReport(t *testing.T) {
	r := newRemote(t)
	p := r.peers(t)
	report := outbound.NodeReport{
		Node:        newNode(t, "local", 1).ID(),
		Incarnation: 1,
		Key:         newRing(t, "local").Self().Key(),
		Role:        cluster.Worker,
		Address:     "local:8080",
		Epoch:       5,
		Settled: []outbound.SettledGroup{
			{Group: cluster.MetaGroup(), Epoch: 2}, {Group: cluster.ShardGroup(3), Epoch: 4},
		},
		Corrupt: []outbound.CorruptReplica{
			{Group: cluster.MetaGroup(), Epoch: 2}, {Group: cluster.ShardGroup(7), Epoch: 6},
		},
		Shards:       testStatus(),
		Clock:        1_700_000_000_000_000,
		DiskFree:     new(int64(0)),
		MakesBackups: true,
		Upkeep: cluster.Upkeep{
			SealedFiles:       1,
			SealedBytes:       2,
			SealBacklogBytes:  3,
			EraseBacklogBytes: 4,
			ScrubbedBytes:     5,
		},
		Version:     "v2",
		FormatLevel: 3,
		Witness:     outbound.Witness{Agree: 5, Differ: 6},
		Confirmed:   1_700_000_000_000_001,
		Relocations: []outbound.Relocation{{Node: newNode(t, "a", 1).ID(), Address: "10.0.0.1:8080", Lasting: true}},
	}
	want := outbound.ReportReply{
		State: []byte("state"), Silent: []cluster.NodeID{newNode(t, "a", 1).ID(), newNode(t, "b", 1).ID()}, Clock: -5,
		ClockLate: 6, Retention: outbound.RetentionTime{At: -7, Young: true}, Unreached: true,
	}
	r.EXPECT().Report(gomock.Any(), report).Return(want, nil)
	got, err := p.Client(r.id).Report(t.Context(), report)
	if diff := cmp.Diff(want, got, cmp.Comparer(sameID)); err != nil || diff != "" {
		t.Errorf("%v, reply (-want +got):\n%s", err, diff)
	}
	r.EXPECT().Report(gomock.Any(), report).Return(outbound.ReportReply{}, nil)
	if got, err = p.Client(r.id).Report(t.Context(), report); err != nil || got.State != nil || got.Silent != nil {
		t.Errorf("reply=%+v, %v; want nothing new", got, err)
	}
	r.EXPECT().Report(gomock.Any(), report).Return(outbound.ReportReply{}, outbound.ErrNotProposed)
	if _, err = p.Client(r.id).Report(t.Context(), report); !errors.Is(err, outbound.ErrNotProposed) {
		t.Errorf("err=%v, want not proposed", err)
	}
	report.Incarnation = 2
	if _, err = p.Client(r.id).Report(t.Context(), report); fault.KindOf(err) != fault.Forbidden {
		t.Errorf("err=%v: a node reported as another", err)
	}
}

func sameID(a, b cluster.NodeID) bool { return a == b }

func TestReportsOfAnotherNode(t *testing.T) {
	r := newRemote(t)
	p := r.peers(t)
	want := []outbound.HeardReport{
		{
			Node:         newNode(t, "a", 1).ID(),
			Age:          3 * time.Second,
			MakesBackups: true,
			Upkeep:       cluster.Upkeep{SealedFiles: 2},
			Shards:       testStatus(),
			DiskFree: new(
				int64(1 << 40),
			),
			ClockOffset: new(-time.Second),
			Version:     "v2",
			FormatLevel: 3,
		},
		{Node: newNode(t, "b", 1).ID(), Age: time.Minute},
		{Node: newNode(t, "c", 1).ID(), Shards: []outbound.ShardStatus{}},
	}
	r.EXPECT().Reports(gomock.Any()).Return(want, nil)
	got, err := p.Client(r.id).Reports(t.Context())
	if diff := cmp.Diff(want, got, cmp.Comparer(sameID)); err != nil || diff != "" {
		t.Errorf("%v, reports (-want +got):\n%s", err, diff)
	}
	r.EXPECT().Reports(gomock.Any()).Return(nil, outbound.ErrNotProposed)
	if _, err = p.Client(r.id).Reports(t.Context()); !errors.Is(err, outbound.ErrNotProposed) {
		t.Errorf("err=%v, want not proposed", err)
	}
}

// Shards implements outbound.Node.
func (r *remote) Shards(context.Context) ([]outbound.ShardStatus, error) { return testStatus(), nil }

func TestShardsOfAnotherNode(t *testing.T) {
	r := newRemote(t)
	p := r.peers(t)
	got, err := p.Client(r.id).Shards(t.Context())
	if diff := cmp.Diff(testStatus(), got); err != nil || diff != "" {
		t.Errorf("%v, replicas (-want +got):\n%s", err, diff)
	}
	r.stop()
	if _, err := p.Client(r.id).Shards(t.Context()); fault.KindOf(err) != fault.Unavailable {
		t.Errorf("err=%v, want unavailable", err)
	}
}

func TestProposeMetaCarriesCommandAndOutcome(t *testing.T) {
	r := newRemote(t)
	r.EXPECT().ProposeMeta(gomock.Any(), []byte("command")).Return([]byte("outcome"), nil)
	got, err := r.peers(t).Client(r.id).ProposeMeta(t.Context(), []byte("command"))
	if err != nil || string(got) != "outcome" {
		t.Errorf("outcome=%q, %v", got, err)
	}
}

func TestFlushAndDigest(t *testing.T) {
	r := newRemote(t)
	p := r.peers(t)
	want := outbound.ReplicaDigest{
		Index:       12,
		Digest:      []byte("digest"),
		Days:        []outbound.DayDigest{{Day: -1, Sum: 1 << 63}, {Day: 20_000, Sum: 2}},
		DaysOmitted: true,
	}
	r.EXPECT().Flush(gomock.Any()).Return(nil)
	r.EXPECT().DigestAt(gomock.Any(), shard.ID(3), uint64(77)).Return(want, nil)
	if err := p.Client(r.id).Flush(t.Context()); err != nil {
		t.Error(err)
	}
	if got, err := p.Client(r.id).
		DigestAt(t.Context(), 3, 77); err != nil ||
		!cmp.Equal(got, want) {
		t.Errorf("digest=%+v, %v", got, err)
	}
	r.EXPECT().Flush(gomock.Any()).Return(fmt.Errorf("flush: %w", fault.New(fault.DiskFull, "disk_full", "no room")))
	unknown := fault.New(fault.Unavailable, "mark_unknown", "no such mark").WithDetail("shard", 3)
	r.EXPECT().
		DigestAt(gomock.Any(), shard.ID(3), uint64(78)).
		Return(outbound.ReplicaDigest{}, unknown)
	if err := p.Client(r.id).Flush(t.Context()); fault.KindOf(err) != fault.DiskFull {
		t.Errorf("err=%v, want a full disk", err)
	}
	if _, err := p.Client(r.id).
		DigestAt(t.Context(), 3, 78); fault.From(err).
		Code() !=
		"mark_unknown" {
		t.Errorf("err=%v, want an unknown mark", err)
	}
	r.stop()
	if err := p.Client(r.id).Flush(t.Context()); fault.KindOf(err) != fault.Unavailable {
		t.Errorf("err=%v, want unavailable", err)
	}
}

// TestFlushSurvivesBrokenConnection breaks connections during flushes. The client retries once.
func TestFlushSurvivesBrokenConnection(t *testing.T) {
	for _, c := range []struct {
		breaks, calls int
		kind          fault.Kind // of the error, Internal for none
	}{{1, 2, fault.Internal}, {5, 2, fault.Unavailable}} {
		r := newRemote(t)
		p := r.peers(t)
		conns := make(chan net.Conn, c.calls)
		client := rpc.NewClient(r.id, func(ctx context.Context, purpose link.Purpose) (net.Conn, error) {
			conn, err := p.Dial(ctx, r.id, purpose)
			if err == nil {
				conns <- conn
			}
			return conn, err
		})
		calls := 0
		r.EXPECT().Flush(gomock.Any()).Times(c.calls).DoAndReturn(func(ctx context.Context) error {
			conn := <-conns
			calls++
			if calls <= c.breaks {
				_ = conn.Close()
				<-ctx.Done()
			}
			return nil
		})
		if err := client.Flush(t.Context()); (err != nil) != (c.kind != fault.Internal) ||
			err != nil && fault.KindOf(err) != c.kind {
			t.Errorf("%d connections broke: %v, want kind %d", c.breaks, err, c.kind)
		}
		client.Close()
		r.stop()
	}
}

// TestLongCallsUseCallersDeadline checks the deadlines of flushes and digests on the called node, and that canceling
// the caller cancels them.
func TestLongCallsUseCallersDeadline(t *testing.T) {
	const allowed = time.Hour
	r := newRemote(t)
	p := r.peers(t)
	arrived, ended := make(chan time.Duration, 1), make(chan error, 1)
	respond := func(ctx context.Context) error {
		left := time.Duration(0)
		if deadline, ok := ctx.Deadline(); ok {
			left = time.Until(deadline)
		}
		arrived <- left
		<-ctx.Done()
		ended <- ctx.Err()
		return ctx.Err()
	}
	r.EXPECT().Flush(gomock.Any()).DoAndReturn(respond).Times(2)
	r.EXPECT().DigestAt(gomock.Any(), gomock.Any(), gomock.Any()).DoAndReturn(
		func(ctx context.Context, _ shard.ID, _ uint64) (outbound.ReplicaDigest, error) {
			return outbound.ReplicaDigest{}, respond(ctx)
		}).Times(2)
	for name, call := range map[string]func(context.Context) error{
		"flush": func(ctx context.Context) error { return p.Client(r.id).Flush(ctx) },
		"digest": func(ctx context.Context) error {
			_, err := p.Client(r.id).DigestAt(ctx, 1, 2)
			return err
		},
	} {
		for _, timed := range []bool{false, true} {
			ctx, cancel := context.WithCancel(t.Context())
			callCtx, release := ctx, context.CancelFunc(func() {})
			if timed {
				callCtx, release = context.WithTimeout(ctx, allowed)
			}
			failed := make(chan error, 1)
			go func() { failed <- call(callCtx) }()
			left := <-arrived
			if !timed && left != 0 || timed && (left <= allowed/2 || left > allowed) {
				t.Errorf("%s, timed=%v, arrived with %v", name, timed, left)
			}
			cancel()
			if err := <-failed; fault.KindOf(err) != fault.Canceled {
				t.Errorf("%s canceled: %v", name, err)
			}
			if err := <-ended; !errors.Is(err, context.Canceled) {
				t.Errorf("%s at the other node ended with %v", name, err)
			}
			release()
		}
	}
}
