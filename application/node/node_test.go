package node_test

import (
	"errors"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/application/node"
	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestAdvertisedAddress(t *testing.T) {
	f := func(address, listened, listen, want string) {
		t.Helper()
		m := outbound.Membership{Address: address, Listen: listened}
		if got := node.AdvertisedAddress(m, listen, "host"); got != want {
			t.Errorf("known at %q while it listened at %q, now at %q: %s, want %s",
				address, listened, listen, got, want)
		}
	}
	f("", "", "192.0.2.1:80", "192.0.2.1:80")
	f("", "", "[::]:80", "host:80")
	f("", "", "0.0.0.0:80", "host:80")
	f("a:80", "[::]:80", "[::]:80", "a:80")
	f("a:80", "[::]:80", "[::]:81", "host:81")
	// Earlier releases did not store where the node listened.
	f("a:80", "", "[::]:81", "a:80")
	f("192.0.2.1:80", "", "[::]:81", "192.0.2.1:80")
	f("127.0.0.1:80", "", "[::]:80", "host:80")
}

func TestRecoveryFor(t *testing.T) {
	cause := errors.New("the log is gone")
	alone, three := states.New(t, "a"), states.New(t, "a", "b", "c")
	worker := alone.Nodes()[0].WithRole(cluster.Worker)
	single := worker.WithRole(cluster.Embedded)
	if _, err := node.RecoveryFor(worker, alone, true, cause); !errors.Is(err, cause) {
		t.Errorf("a worker with an only replica: %v, want log_lost", err)
	}
	if r, err := node.RecoveryFor(worker, three, true, cause); r != node.Rejoin || err != nil {
		t.Errorf("a worker: %v, %v, want Rejoin", r, err)
	}
	if r, err := node.RecoveryFor(single, alone, true, cause); r != node.NewLog || err != nil {
		t.Errorf("a single node that may lose samples: %v, %v, want NewLog", r, err)
	}
	if _, err := node.RecoveryFor(single, alone, false, cause); !errors.Is(err, cause) ||
		fault.From(err).Code() != "log_lost" {
		t.Errorf("a single node: %v, want log_lost", err)
	}
}

// store holds a membership, and fails to save it while err is set.
type store struct {
	join.Store
	membership outbound.Membership
	err        error
}

func (s *store) Membership() (outbound.Membership, bool, error) { return s.membership, true, nil }

func (s *store) SaveMembership(m outbound.Membership) error {
	if s.err == nil {
		s.membership = m
	}
	return s.err
}

func TestHostStoresOnlyChangedAddresses(t *testing.T) {
	s, observer := &store{}, outboundmock.NewMockObserver(gomock.NewController(t))
	host := &node.Host{Listen: "[::]:80", Store: s, Observer: observer}
	host.Listed("a:80")
	if s.membership.Address != "a:80" || s.membership.Listen != "[::]:80" {
		t.Errorf("stored %+v", s.membership)
	}
	s.err = errors.New("the disk is full")
	host.Listed("a:80")
	observer.EXPECT().TaskFailed(gomock.Any(), s.err)
	host.Listed("b:80")
}

func TestHostReportsThatItIsUnreachable(t *testing.T) {
	observer, reporter := outboundmock.NewMockObserver(gomock.NewController(t)), health.New(health.Node{},
		states.Clock{})
	host := &node.Host{ID: states.ID(t, "a"), Health: reporter, Observer: observer}
	observer.EXPECT().NodeUnreachable(gomock.Regex("node a at a:80; if this lasts, set ADVERTISE_ADDR"))
	host.Unreached("a:80", true)
	if got := reporter.Health(t.Context()).Problems; len(got) != 1 || got[0].Code != "unreachable" {
		t.Errorf("problems %+v, want unreachable", got)
	}
	observer.EXPECT().NodeReachable("a:80")
	host.Unreached("a:80", false)
	if got := reporter.Health(t.Context()).Problems; len(got) != 0 {
		t.Errorf("problems %+v, want none", got)
	}
}

func TestRepeatedRemovalDoesNotBlock(t *testing.T) {
	removal := make(chan struct{}, 1)
	host := &node.Host{Removal: removal}
	host.Removed()
	host.Removed()
	if len(removal) != 1 {
		t.Error("the removal was not reported")
	}
}

// TestFlushCatchesUpFirst: a flush covers all acknowledged writes, also those that a follower has not applied yet.
func TestFlushCatchesUpFirst(t *testing.T) {
	ctrl := gomock.NewController(t)
	replication, flusher := outboundmock.NewMockReplication(ctrl), outboundmock.NewMockNode(ctrl)
	replication.EXPECT().Shards().Return([]outbound.ShardStatus{{Shard: 3}}).AnyTimes()
	failure := errors.New("the disk is full")
	gomock.InOrder(
		replication.EXPECT().Fence(gomock.Any(), []shard.ID{3}),
		flusher.EXPECT().Flush(gomock.Any()).Return(failure),
	)
	local := &node.Local{
		Querier:    query.NewLocal(shard.Map{}, replication, nil, query.NewResultMemory(1<<20, nil)),
		Maintainer: flusher,
	}
	if err := local.Flush(t.Context()); !errors.Is(err, failure) {
		t.Errorf("Flush=%v, want %v", err, failure)
	}
}

// erasure needs some flushes, and then has a result.
type erasure struct {
	outbound.Eraser
	flushes  int
	obstacle error
	requests int
	ended    int
}

func (e *erasure) RequestErasure() func() {
	e.requests++
	return func() { e.ended++ }
}

func (e *erasure) CheckErased() (bool, error) {
	e.flushes -= e.requests - e.ended
	if e.flushes > 0 {
		return false, nil
	}
	return e.obstacle == nil, e.obstacle
}

func TestFlushSucceedsOnlyAfterErasure(t *testing.T) {
	f := func(e erasure, flushes int, wantCode string) {
		t.Helper()
		ctrl := gomock.NewController(t)
		replication, flusher := outboundmock.NewMockReplication(ctrl), outboundmock.NewMockNode(ctrl)
		replication.EXPECT().Shards().AnyTimes()
		replication.EXPECT().Fence(gomock.Any(), gomock.Any()).AnyTimes()
		flusher.EXPECT().Flush(gomock.Any()).Times(flushes)
		local := &node.Local{
			Querier:    query.NewLocal(shard.Map{}, replication, nil, query.NewResultMemory(1<<20, nil)),
			Maintainer: flusher, Erasure: &e,
		}
		code := ""
		if err := local.Flush(t.Context()); err != nil {
			code = fault.From(err).Code()
		}
		if code != wantCode {
			t.Errorf("Flush has the code %q, want %q", code, wantCode)
		}
		if e.requests != 1 || e.ended != 1 {
			t.Errorf("Flush made %d requests and ended %d, want one", e.requests, e.ended)
		}
	}
	f(erasure{flushes: 1}, 1, "")
	f(erasure{flushes: 3}, 3, "")
	f(erasure{flushes: 2, obstacle: fault.New(fault.DiskFull, "disk_full", "full")}, 2, "disk_full")
	f(erasure{flushes: 100}, 8, "not_flushed")
}
