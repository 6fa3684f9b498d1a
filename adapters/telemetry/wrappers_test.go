package telemetry

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

var errDisk = errors.New("the disk is gone")

func TestStorageIsMeasured(t *testing.T) {
	tel, control, ctx := New("test"), gomock.NewController(t), t.Context()
	flushes, merges := outboundmock.NewMockShardKeeper(control), outboundmock.NewMockShardKeeper(control)
	flusher, compactor := tel.Flusher(flushes), tel.Compactor(merges)
	flushes.EXPECT().Flush(ctx, shard.ID(1)).Return(uint64(7), nil)
	flushes.EXPECT().Flush(ctx, shard.ID(1)).Return(uint64(7), errDisk)
	merges.EXPECT().Compact(gomock.Any(), shard.ID(1), true).Return(true, nil)
	merges.EXPECT().Compact(gomock.Any(), shard.ID(1), true).Return(false, errDisk).Times(2)
	for _, want := range []error{nil, errDisk} {
		if durable, err := flusher.Flush(ctx, 1); durable != 7 || !errors.Is(err, want) {
			t.Errorf("Flush=%d, %v, want 7, %v", durable, err, want)
		}
		if more, err := compactor.Compact(ctx, 1, true); more != (want == nil) || !errors.Is(err, want) {
			t.Errorf("Merge=%v, %v, want %v", more, err, want)
		}
	}
	stopped, stop := context.WithCancel(ctx)
	stop()
	if _, err := compactor.Compact(stopped, 1, true); !errors.Is(err, errDisk) {
		t.Errorf("Merge=%v", err)
	}
	contains(
		t, text(t, tel),
		`raftmetrics_storage_flushes_total{result="ok"} 1`,
		`raftmetrics_storage_flushes_total{result="failed"} 1`,
		`raftmetrics_storage_flush_seconds_count 2`,
		`raftmetrics_storage_merges_total{result="ok"} 1`,
		`raftmetrics_storage_merges_total{result="failed"} 1`, // the canceled compaction is not counted
	)
}

func TestSnapshotBytesAreCounted(t *testing.T) {
	tel, control, ctx := New("test"), gomock.NewController(t), t.Context()
	maker, writer := outboundmock.NewMockSnapshots(control), outboundmock.NewMockSnapshotWriter(control)
	maker.EXPECT().OpenSnapshot(ctx, shard.ID(1), []byte("manifest")).
		Return(outbound.SnapshotData{ReadCloser: io.NopCloser(bytes.NewReader(make([]byte, 1000)))}, nil)
	writer.EXPECT().Write(gomock.Any()).DoAndReturn(func(b []byte) (int, error) { return len(b), nil }).AnyTimes()
	data, err := tel.Snapshots(maker).OpenSnapshot(ctx, 1, []byte("manifest"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(tel.SnapshotWriter(writer), data); err != nil {
		t.Fatal(err)
	}
	contains(t, text(t, tel), `raftmetrics_snapshot_sent_bytes_total 1000`,
		`raftmetrics_snapshot_received_bytes_total 1000`)
}

func TestRequestsAreCounted(t *testing.T) {
	tel, control, ctx := New("test"), gomock.NewController(t), t.Context()
	deletions, queries := inboundmock.NewMockDeletions(control), inboundmock.NewMockQueries(control)
	deletions.EXPECT().Delete(ctx, gomock.Any()).Return(inbound.DeleteReply{}, nil)
	deletions.EXPECT().Delete(ctx, gomock.Any()).Return(inbound.DeleteReply{}, errDisk)
	queries.EXPECT().Aggregate(ctx, gomock.Any()).Return(aggregate.Result{}, aggregate.ErrTooManyCells)
	queries.EXPECT().Aggregate(ctx, gomock.Any()).Return(aggregate.Result{}, errDisk)
	for _, want := range []error{nil, errDisk} {
		if _, err := tel.Deletions(deletions).Delete(ctx, inbound.SeriesDeletion{}); !errors.Is(err, want) {
			t.Errorf("Delete=%v, want %v", err, want)
		}
	}
	for _, want := range []error{aggregate.ErrTooManyCells, errDisk} {
		if _, err := tel.Queries(queries).Aggregate(ctx, inbound.AggregateRequest{}); !errors.Is(err, want) {
			t.Errorf("Aggregate=%v, want %v", err, want)
		}
	}
	contains(t, text(t, tel), `raftmetrics_deletions_total 1`,
		`raftmetrics_queries_refused_total{code="`+fault.From(aggregate.ErrTooManyCells).Code()+`"} 1`)
}

func TestReplicationIsMeasured(t *testing.T) {
	tel := New("test")
	peer, err := cluster.NewNodeID("worker-1")
	if err != nil {
		t.Fatal(err)
	}
	r, transport := tel.Replication(), tel.Transport()
	r.BatchProposed(3, 100)
	r.LogWritten(1, 1, 100, time.Millisecond)
	r.EntriesApplied(2, 3, time.Millisecond)
	r.ProposalFinished(time.Millisecond, nil)
	r.ProposalFinished(time.Millisecond, errDisk)
	transport.Connected(peer)
	transport.FrameSent(peer, 2, 50, 1)
	transport.FrameReceived(peer, 1, 40)
	transport.MessagesDropped(peer, 4)
	transport.RoundTrip(peer, time.Millisecond)
	transport.Disconnected(peer, errDisk)
	contains(
		t, text(t, tel),
		`raftmetrics_replication_commands_proposed_total 3`,
		`raftmetrics_replication_log_bytes_written_total 100`,
		`raftmetrics_replication_entries_committed_total 2`,
		`raftmetrics_replication_commit_seconds_count 1`,
		`raftmetrics_transport_sent_messages_total{peer="worker-1"} 2`,
		`raftmetrics_transport_received_bytes_total{peer="worker-1"} 40`,
		`raftmetrics_transport_dropped_messages_total{peer="worker-1"} 4`,
		`raftmetrics_transport_failures_total{peer="worker-1"} 1`,
	)
}
