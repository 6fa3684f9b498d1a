package ingest_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

func TestSeriesNumbering(t *testing.T) {
	ctrl := gomock.NewController(t)
	proposer, series := outboundmock.NewMockBatchProposer(ctrl), outboundmock.NewMockShardWriter(ctrl)
	series.EXPECT().NumberSeries(shard.ID(3), []string{"a", "b"}, gomock.Any()).Times(2).
		DoAndReturn(func(_ shard.ID, _ []string, numbers []uint32) uint32 {
			copy(numbers, []uint32{8, 0})
			return 1
		})
	var f command.Frame
	f.EncodeWrite(command.Identity{}, outbound.Columns{
		Keys: []string{"a", "b"}, Series: []uint32{0, 1}, Timestamps: []int64{1, 2}, Values: []float64{3, 4},
	})
	data := f.Seal(command.Header{Session: 1, Sequence: 1, Lowest: 1})
	var proposed outbound.Columns
	proposer.EXPECT().Propose(gomock.Any(), shard.ID(3), gomock.Any()).
		DoAndReturn(func(_ context.Context, _ shard.ID, data []byte) ([]byte, error) {
			h, body, err := command.DecodeHeader(data)
			if err != nil {
				return nil, err
			}
			_, proposed, err = new(command.Decoder).Write(h, body)
			return []byte("outcome"), err
		})
	c := ingest.NewNumberer(proposer, role{leader: true}, series, rand.NewPCG(1, 1))
	if outcome, err := c.Propose(t.Context(), 3, data); err != nil || string(outcome) != "outcome" {
		t.Fatalf("Propose=%q, %v", outcome, err)
	}
	if proposed.Keys[0] != "" || proposed.Keys[1] != "b" || proposed.Numbers[0] != 8 || proposed.Numbers[1] != 0 {
		t.Errorf("proposed %q %d", proposed.Keys, proposed.Numbers)
	}
	proposer.EXPECT().Propose(gomock.Any(), gomock.Any(), gomock.Any()).Return(nil, outbound.ErrNotProposed)
	if _, err := c.Propose(t.Context(), 3, data); !errors.Is(err, outbound.ErrNotProposed) {
		t.Errorf("Propose=%v, want ErrNotProposed", err)
	}
}

// role is a node that leads all shards or none.
type role struct {
	outbound.ReplicaStatus

	leader bool
}

func (r role) Shard(id shard.ID) (outbound.ShardStatus, bool) {
	return outbound.ShardStatus{Shard: id, Leader: r.leader}, true
}

func TestOnlyTheLeaderRejectsStaleNumbers(t *testing.T) {
	series := outboundmock.NewMockShardWriter(gomock.NewController(t))
	series.EXPECT().SeriesEpoch(shard.ID(3)).AnyTimes().Return(uint32(1))
	var f command.Frame
	f.EncodeWrite(command.Identity{}, outbound.Columns{
		Keys: []string{"a"}, Series: []uint32{0}, Timestamps: []int64{1}, Values: []float64{2},
	})
	f.Forward(command.Epoch{Process: 7, Local: 1})
	data := f.Seal(command.Header{Session: 1, Sequence: 1, Lowest: 1})
	for _, leader := range []bool{true, false} {
		check := func(_ int, outcome []byte, err error) {
			o, _ := command.DecodeOutcome(outcome)
			if leader && (err != nil || o.Verdict != command.SeriesRemoved) ||
				!leader && !errors.Is(err, outbound.ErrNotProposed) {
				t.Errorf("leader=%v: verdict %v, %v", leader, o.Verdict, err)
			}
		}
		c := ingest.NewNumberer(nil, role{leader: leader}, series, rand.NewPCG(1, 1))
		outcome, err := c.Propose(t.Context(), 3, data)
		check(0, outcome, err)
		c.ProposeEach(t.Context(), []outbound.ShardCommand{{Shard: 3, Command: data}}, check)
	}
}

func TestUnknownNumbersAreNotProposed(t *testing.T) {
	ctrl := gomock.NewController(t)
	proposer, series := outboundmock.NewMockBatchProposer(ctrl), outboundmock.NewMockShardWriter(ctrl)
	series.EXPECT().SeriesNumbered(shard.ID(3)).AnyTimes().Return(uint32(8))
	proposer.EXPECT().Propose(gomock.Any(), shard.ID(3), gomock.Any()).
		Return(command.AppendOutcome(nil, command.Outcome{Verdict: command.Applied}), nil)
	c := ingest.NewNumberer(proposer, role{leader: true}, series, rand.NewPCG(1, 1))
	for number, want := range map[uint32]command.Verdict{8: command.Applied, 9: command.SeriesRemoved} {
		var f command.Frame
		f.EncodeWrite(command.Identity{}, outbound.Columns{
			Keys: []string{"", ""}, Numbers: []uint32{number, 1},
			Series: []uint32{0, 1}, Timestamps: []int64{1, 2}, Values: []float64{3, 4},
		})
		outcome, err := c.Propose(t.Context(), 3, f.Seal(command.Header{Session: 1, Sequence: 1, Lowest: 1}))
		if o, _ := command.DecodeOutcome(outcome); err != nil || o.Verdict != want {
			t.Errorf("number %d: verdict %v, %v, want %v", number, o.Verdict, err, want)
		}
	}
}

func TestLocalNumbersNeedTheLeadersHistory(t *testing.T) {
	ctrl := gomock.NewController(t)
	replicas, series := outboundmock.NewMockReplication(ctrl), outboundmock.NewMockShardWriter(ctrl)
	series.EXPECT().SeriesEpoch(shard.ID(3)).AnyTimes().Return(uint32(7))
	trusted := ingest.TrustedSeries{ShardWriter: series, Replicas: replicas}
	for shares, want := range map[bool]uint32{true: 7, false: 0} {
		replicas.EXPECT().Shard(shard.ID(3)).Return(outbound.ShardStatus{Serving: true, SharesHistory: shares}, true)
		if got := trusted.SeriesEpoch(3); got != want {
			t.Errorf("SharesHistory=%v: epoch %d, want %d", shares, got, want)
		}
	}
}
