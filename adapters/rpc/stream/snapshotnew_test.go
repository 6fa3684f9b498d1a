package stream_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/stream"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// fakeSnapshotter creates snapshots of shard 3.
type fakeSnapshotter struct {
	outbound.Node
	takes   time.Duration
	content []byte
	sealed  []shard.SealedFile
	ending  error // returned instead of the last byte
}

func (c fakeSnapshotter) TakeSnapshot(
	_ context.Context, id shard.ID, _ shard.SealedSet, use func(outbound.ShardSnapshot, io.Reader) error,
) error {
	time.Sleep(c.takes)
	if id != 3 {
		return fault.New(fault.Unavailable, "no_replica", "no such replica")
	}
	snapshot := outbound.ShardSnapshot{
		State: outbound.AppliedState{Index: 7, Term: 2}, Samples: 5, Bytes: int64(len(c.content)),
		SHA256: sha256.Sum256(c.content), Sealed: c.sealed,
	}
	data := io.Reader(bytes.NewReader(c.content))
	if c.ending != nil {
		data = io.MultiReader(bytes.NewReader(c.content[1:]), failingReader{c.ending})
	}
	return use(snapshot, data)
}

type failingReader struct{ err error }

func (f failingReader) Read([]byte) (int, error) { return 0, f.err }

// take requests a new snapshot in fake time.
func take(t *testing.T, c fakeSnapshotter, id shard.ID) (snapshot outbound.ShardSnapshot, data []byte, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		sender, ctx := stream.NewSnapshotSender(nil, c, fast), t.Context()
		var work sync.WaitGroup
		dial := func(context.Context) (net.Conn, error) {
			near, far := net.Pipe()
			work.Go(func() { _ = sender.Serve(ctx, far) })
			return near, nil
		}
		err = stream.TakeSnapshot(
			t.Context(),
			dial,
			id,
			nil,
			func(m outbound.ShardSnapshot, from io.Reader) (err error) {
				snapshot = m
				data, err = io.ReadAll(from)
				return err
			},
		)
		work.Wait()
	})
	return snapshot, data, err
}

func TestNewSnapshotArrives(t *testing.T) {
	content := bytes.Repeat([]byte("0123456789"), 100_000)
	snapshot, data, err := take(t, fakeSnapshotter{takes: 5 * stream.SnapshotStallMax, content: content}, 3)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(data, content) {
		t.Errorf("%d bytes came, want the %d that were sent", len(data), len(content))
	}
	if snapshot.Bytes != int64(len(content)) || snapshot.SHA256 != sha256.Sum256(content) {
		t.Errorf("the manifest has %d bytes with the digest %x, want those of the content",
			snapshot.Bytes, snapshot.SHA256)
	}
	if snapshot.State.Index != 7 || snapshot.State.Term != 2 || snapshot.Samples != 5 {
		t.Errorf("the manifest is %+v, want index 7, term 2 and 5 samples", snapshot)
	}
}

// manyFiles is the number of sealed files of a shard of 25 TB.
const manyFiles = 100_000

func TestOfferListsManySealedFiles(t *testing.T) {
	sealed := make([]shard.SealedFile, manyFiles)
	for i := range sealed {
		sealed[i] = shard.SealedFile{SHA256: sha256.Sum256([]byte(strconv.Itoa(i))), Bytes: 256<<20 + int64(i)}
	}
	snapshot, _, err := take(t, fakeSnapshotter{content: []byte("data"), sealed: sealed}, 3)
	if err != nil || !slices.Equal(snapshot.Sealed, sealed) {
		t.Errorf("%d sealed files came, %v, want the %d that were offered", len(snapshot.Sealed), err, len(sealed))
	}
}

// echoSource has the manifest as the data of each snapshot.
type echoSource struct{}

func (echoSource) OpenSnapshot(_ context.Context, _ shard.ID, manifest []byte) (outbound.SnapshotData, error) {
	return outbound.SnapshotData{ReadCloser: io.NopCloser(bytes.NewReader(manifest)), Bytes: int64(len(manifest))}, nil
}

func TestRequestListsManySealedFiles(t *testing.T) {
	manifest := bytes.Repeat([]byte{1}, 100+40*manyFiles)
	sender := stream.NewSnapshotSender(echoSource{}, nil, fast)
	var work sync.WaitGroup
	defer work.Wait()
	fetcher := stream.NewSnapshotFetcher(func(context.Context, cluster.NodeID) (net.Conn, error) {
		near, far := net.Pipe()
		work.Go(func() { _ = sender.Serve(t.Context(), far) }) //nolint:contextcheck // the stream outlives the dialing
		return near, nil
	})
	to := &memoryWriter{}
	if err := fetcher.Fetch(t.Context(), nodeID(t, "b"), 3, manifest, to); err != nil || to.Len() != len(manifest) {
		t.Errorf("the sender got a manifest of %d bytes, %v, want %d", to.Len(), err, len(manifest))
	}
}

func TestNewSnapshotFails(t *testing.T) {
	if _, _, err := take(t, fakeSnapshotter{}, 4); err == nil || fault.From(err).Code() != "no_replica" {
		t.Errorf("err=%v, want the sender's", err)
	}
	if _, data, err := take(t, fakeSnapshotter{content: []byte("data"), ending: errors.New("the disk fails")},
		3); err == nil {
		t.Errorf("%q was taken for the whole", data)
	}
}

// TestSlowBackupsDoNotBlockReplicas checks that backups whose clients do not read take no slots from repairs.
func TestSlowBackupsDoNotBlockReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, content := newFakeSource(1 << 10)
		sender := stream.NewSnapshotSender(source, fakeSnapshotter{content: content}, fast)
		var work sync.WaitGroup
		dial := func(context.Context) (net.Conn, error) {
			near, far := net.Pipe()
			//nolint:contextcheck // the stream outlives the dialing
			work.Go(func() { _ = sender.Serve(t.Context(), far) })
			return near, nil
		}
		resume := make(chan struct{})
		read := func(_ outbound.ShardSnapshot, from io.Reader) error {
			<-resume
			_, err := io.Copy(io.Discard, from)
			return err
		}
		for range stream.SnapshotsSentMax {
			work.Go(func() {
				if err := stream.TakeSnapshot(t.Context(), dial, 3, nil, read); err != nil {
					t.Errorf("a slow backup: %v", err)
				}
			})
		}
		synctest.Wait()
		if err := stream.TakeSnapshot(t.Context(), dial, 3, nil, read); fault.KindOf(err) != fault.Exhausted {
			t.Errorf("one backup more: %v, want exhausted", err)
		}
		if err := stream.NewSnapshotFetcher(func(ctx context.Context, _ cluster.NodeID) (net.Conn, error) {
			return dial(ctx)
		}).Fetch(t.Context(), nodeID(t, "b"), 3, []byte("m"), &discard{}); err != nil {
			t.Errorf("a replica next to slow backups: %v", err)
		}
		close(resume)
		work.Wait()
	})
}
