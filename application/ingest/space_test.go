package ingest_test

import (
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// shortages has the shortage of a cluster, by whether the gateway's disk is full.
type shortages map[bool]cluster.Shortage

func (s shortages) Shortage(isFull bool) cluster.Shortage { return s[isFull] }

// unflushed has the shortage of a cluster, by the state of flushes from which on a node does not count.
type unflushed map[ownership.FlushState]cluster.Shortage

func (u unflushed) FlushShortage(state ownership.FlushState) cluster.Shortage { return u[state] }

type space struct {
	shortages
	unflushed
	flushFails bool
}

func (s space) FlushFails() bool { return s.flushFails }

func TestWritesNeedAQuorumWithSpace(t *testing.T) {
	batch := observations(t, 1)
	own := newNode(t, 2).options().Shards.Of(batch[0].Series())
	nodes := []cluster.NodeID{states.ID(t, "a"), states.ID(t, "b")}
	here := cluster.Shortage{Shards: []shard.ID{own}, Nodes: nodes}
	elsewhere := cluster.Shortage{Shards: []shard.ID{1 - own}, Nodes: nodes}
	type situation struct {
		disk, memory error // of the gateway
		space        shortages
		unflushed    unflushed
		useReserve   bool
		flushFails   bool
	}
	f := func(s situation, want string) {
		t.Helper()
		gate := outboundmock.NewMockShardWriter(gomock.NewController(t))
		gate.EXPECT().Admit(gomock.Any(), gomock.Any()).Return(s.disk).AnyTimes()
		gate.EXPECT().AdmitToReserve(gomock.Any(), gomock.Any()).Return(s.disk).AnyTimes()
		gate.EXPECT().AwaitMemory(gomock.Any(), gomock.Any()).Return(s.memory).AnyTimes()
		n := newNode(t, 2)
		o := n.options()
		o.WriteGate, o.Space = gate, space{s.space, s.unflushed, s.flushFails}
		reply, err := ingest.New(o).Record(t.Context(),
			inbound.RecordRequest{Observations: batch, UseReserve: s.useReserve})
		if want == "" && (err != nil || reply.Stored != 1) {
			t.Errorf("%d samples are stored, with the error %v; want 1", reply.Stored, err)
		}
		if want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("error=%v, want %q", err, want)
		}
	}
	full := fault.New(fault.DiskFull, "disk_full", "no space")
	f(situation{disk: full}, "")
	noMemory := fault.New(fault.Exhausted, "memtable_full", "no memory")
	f(situation{disk: full, memory: noMemory}, "no memory")
	f(situation{disk: full, memory: noMemory, flushFails: true}, "")
	f(
		situation{disk: full, memory: noMemory, flushFails: true, space: shortages{true: here}},
		"the disk is full on a, b",
	)
	f(situation{disk: noMemory}, "no memory")
	f(situation{disk: noMemory, flushFails: true}, "")
	f(situation{disk: noMemory, flushFails: true, useReserve: true}, "")
	f(situation{disk: noMemory, flushFails: true, unflushed: unflushed{ownership.FlushFailing: elsewhere}}, "")
	f(situation{disk: noMemory, flushFails: true, unflushed: unflushed{ownership.FlushFailing: here}}, "no memory")
	f(situation{flushFails: true, unflushed: unflushed{ownership.FlushFailing: here}}, "")
	f(situation{unflushed: unflushed{ownership.FlushBlocked: here}}, "flushes fail or the disk is full on a, b")
	f(situation{unflushed: unflushed{ownership.FlushBlocked: elsewhere}}, "")
	f(situation{unflushed: unflushed{ownership.FlushBlocked: here}, useReserve: true}, "")
	rival := fault.New(fault.Unavailable, "second_cluster", "a rival")
	f(situation{disk: rival}, "a rival")
	f(situation{disk: rival, flushFails: true}, "a rival")
	f(situation{disk: full, space: shortages{true: here}}, "the disk is full on a, b")
	f(situation{space: shortages{true: here}}, "")
	f(situation{space: shortages{false: here}}, "the disk is full on a, b")
	f(situation{space: shortages{false: elsewhere}}, "")
	f(situation{useReserve: true, space: shortages{false: here}}, "")
	f(situation{useReserve: true, disk: full}, "")
	f(situation{useReserve: true, disk: full, space: shortages{true: here}}, "the disk is full on a, b")
}
