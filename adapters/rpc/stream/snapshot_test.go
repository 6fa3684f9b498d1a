package stream_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/stream"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// fakeSource offers one snapshot under the manifest "m".
type fakeSource struct {
	open   func() io.Reader
	opened chan struct{} // if not nil, signaled by each OpenSnapshot
	closed atomic.Int64
}

func (s *fakeSource) OpenSnapshot(_ context.Context, id shard.ID, manifest []byte) (outbound.SnapshotData, error) {
	if id != 3 || string(manifest) != "m" {
		return outbound.SnapshotData{}, fault.New(fault.NotFound, "snapshot_gone", "no such snapshot")
	}
	if s.opened != nil {
		s.opened <- struct{}{}
	}
	return outbound.SnapshotData{ReadCloser: sourceReader{s.open(), s}}, nil
}

type sourceReader struct {
	io.Reader
	from *fakeSource
}

func (r sourceReader) Close() error { r.from.closed.Add(1); return nil }

// newFakeSource generates a snapshot of the given size from a fixed seed.
func newFakeSource(size int) (*fakeSource, []byte) {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(content)
	return &fakeSource{open: func() io.Reader { return bytes.NewReader(content) }}, content
}

// fetcherOf returns a fetcher that reaches a sender of source over loopback.
func fetcherOf(tb testing.TB, source stream.SnapshotSource, bytesPerSecond int64) *stream.SnapshotFetcher {
	tb.Helper()
	sender := stream.NewSnapshotSender(source, nil, bytesPerSecond)
	var work sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	tb.Cleanup(func() {
		cancel()
		work.Wait()
	})
	return stream.NewSnapshotFetcher(func(context.Context, cluster.NodeID) (net.Conn, error) {
		near, far := loopback(tb)
		work.Go(func() { _ = sender.Serve(ctx, far) })
		return near, nil
	})
}

const fast = 1 << 40

func TestSnapshotArrives(t *testing.T) {
	for _, size := range []int{0, 1, 256 << 10, 3*256<<10 + 1, 5 << 20} {
		source, want := newFakeSource(size)
		f := fetcherOf(t, source, fast)
		for range 2 {
			to := &memoryWriter{}
			if err := f.Fetch(t.Context(), nodeID(t, "b"), 3, []byte("m"), to); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(to.Bytes(), want) || to.commits != 1 || to.aborts != 0 {
				t.Errorf("%d bytes, commits=%d aborts=%d; want %d bytes, committed",
					to.Len(), to.commits, to.aborts, size)
			}
		}
	}
}

func TestSnapshotFailures(t *testing.T) {
	whole, _ := newFakeSource(10)
	broken := &fakeSource{open: func() io.Reader {
		return io.MultiReader(bytes.NewReader(make([]byte, 600_000)), iotest.ErrReader(errors.New("the disk fails")))
	}}
	for _, c := range []struct {
		name     string
		source   *fakeSource
		manifest string
		want     fault.Kind
	}{
		{"deleted", whole, "other", fault.NotFound},
		{"unreadable", broken, "m", fault.Internal},
	} {
		t.Run(c.name, func(t *testing.T) {
			to := &memoryWriter{}
			err := fetcherOf(t, c.source, fast).Fetch(t.Context(), nodeID(t, "b"), 3, []byte(c.manifest), to)
			if err == nil || fault.KindOf(err) != c.want || to.commits != 0 || to.aborts != 1 {
				t.Errorf("err=%v commits=%d aborts=%d, want kind %d, aborted", err, to.commits, to.aborts, c.want)
			}
		})
	}
}

// memoryWriter is an in-memory snapshot writer.
type memoryWriter struct {
	bytes.Buffer
	commits, aborts int
}

func (*memoryWriter) Request() []byte                { return nil }
func (k *memoryWriter) Commit(context.Context) error { k.commits++; return nil }
func (k *memoryWriter) Abort() error                 { k.aborts++; return nil }

// discard counts the bytes that it gets.
type discard struct{ bytes, commits, aborts atomic.Int64 }

func (d *discard) Write(b []byte) (int, error) {
	d.bytes.Add(int64(len(b)))
	return len(b), nil
}
func (*discard) Request() []byte                { return nil }
func (d *discard) Commit(context.Context) error { d.commits.Add(1); return nil }
func (d *discard) Abort() error                 { d.aborts.Add(1); return nil }

type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

func TestSnapshotMemoryIsBounded(t *testing.T) {
	const size = 128 << 20
	source := &fakeSource{open: func() io.Reader { return io.LimitReader(zeros{}, size) }}
	f := fetcherOf(t, source, fast)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	sink := &discard{}
	if err := f.Fetch(t.Context(), nodeID(t, "b"), 3, []byte("m"), sink); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; used > 8<<20 {
		t.Errorf("moving %d MiB allocated %d MiB in total", size>>20, used>>20)
	}
	if sink.bytes.Load() != size || sink.commits.Load() != 1 || sink.aborts.Load() != 0 {
		t.Errorf("bytes=%d commits=%d aborts=%d", sink.bytes.Load(), sink.commits.Load(), sink.aborts.Load())
	}
}

// pipeFetcher returns a fetcher that reaches source over pipes, for use with synctest.
func pipeFetcher(tb testing.TB, source stream.SnapshotSource, bytesPerSecond int64) *stream.SnapshotFetcher {
	tb.Helper()
	sender, ctx := stream.NewSnapshotSender(source, nil, bytesPerSecond), tb.Context()
	return stream.NewSnapshotFetcher(func(context.Context, cluster.NodeID) (net.Conn, error) {
		near, far := net.Pipe()
		go func() { _ = sender.Serve(ctx, far) }()
		return near, nil
	})
}

func TestSnapshotKeepsItsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, _ := newFakeSource(10 << 20)
		begin := time.Now()
		if err := pipeFetcher(t, source, 1<<20).Fetch(t.Context(), nodeID(t, "b"), 3, []byte("m"),
			&discard{}); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(begin); took < 9*time.Second || took > 10*time.Second {
			t.Errorf("10 MiB at 1 MiB/s took %v", took)
		}
	})
}

func TestStalledSnapshotFails(t *testing.T) {
	t.Run("sender", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			f := stream.NewSnapshotFetcher(func(context.Context, cluster.NodeID) (net.Conn, error) {
				near, far := net.Pipe()
				go func() { _, _ = io.Copy(io.Discard, far) }()
				return near, nil
			})
			sink := &discard{}
			begin := time.Now()
			err := f.Fetch(t.Context(), nodeID(t, "b"), 3, []byte("m"), sink)
			if took := time.Since(begin); err == nil || took != stream.SnapshotStallMax || sink.aborts.Load() != 1 {
				t.Errorf("after %v: %v, aborts=%d", took, err, sink.aborts.Load())
			}
		})
	})
	t.Run("receiver", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			source, _ := newFakeSource(10 << 20)
			sender, ctx := stream.NewSnapshotSender(source, nil, fast), t.Context()
			sent := make(chan error, 1)
			f := stream.NewSnapshotFetcher(func(context.Context, cluster.NodeID) (net.Conn, error) {
				near, far := net.Pipe()
				go func() { sent <- sender.Serve(ctx, far) }()
				return near, nil
			})
			sink := &stuck{release: make(chan struct{})}
			var work sync.WaitGroup
			work.Go(func() {
				if err := f.Fetch(t.Context(), nodeID(t, "b"), 3, []byte("m"), sink); err == nil {
					t.Error("a transfer that its sender ended was accepted as complete")
				}
			})
			begin := time.Now()
			err := <-sent
			if took := time.Since(begin); err == nil || took > stream.SnapshotStallMax+2*time.Second {
				t.Errorf("after %v: %v", took, err)
			}
			close(sink.release)
			work.Wait()
		})
	})
}

// stuck is a writer whose disk accepts nothing until it is released.
type stuck struct {
	discard
	release chan struct{}
}

func (s *stuck) Write(b []byte) (int, error) {
	<-s.release
	return len(b), nil
}

func TestOneSnapshotAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, _ := newFakeSource(1 << 20)
		source.opened = make(chan struct{}, 2)
		f := pipeFetcher(t, source, 1<<18)
		var work sync.WaitGroup
		for range 2 {
			work.Go(func() {
				if err := f.Fetch(t.Context(), nodeID(t, "b"), 3, []byte("m"), &discard{}); err != nil {
					t.Error(err)
				}
			})
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if n := len(source.opened); n != 1 {
			t.Errorf("%d transfers run concurrently", n)
		}
		work.Wait()
		synctest.Wait()
		if n := source.closed.Load(); n != 2 {
			t.Errorf("%d snapshots were closed, want 2", n)
		}
	})
}

func TestSnapshotEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, _ := newFakeSource(1 << 20)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		sink := &discard{}
		err := pipeFetcher(t, source, 1<<10).Fetch(ctx, nodeID(t, "b"), 3, []byte("m"), sink)
		if !errors.Is(err, context.DeadlineExceeded) || sink.aborts.Load() != 1 {
			t.Errorf("err=%v aborts=%d", err, sink.aborts.Load())
		}
	})
}

func TestSnapshotsSentAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, _ := newFakeSource(1 << 20)
		sender := stream.NewSnapshotSender(source, nil, 1<<10)
		ctx, cancel := context.WithCancel(t.Context())
		var work sync.WaitGroup
		dial := func(context.Context, cluster.NodeID) (net.Conn, error) {
			near, far := net.Pipe()
			work.Go(func() { _ = sender.Serve(ctx, far) })
			return near, nil
		}
		for range stream.SnapshotsSentMax {
			work.Go(func() {
				_ = stream.NewSnapshotFetcher(dial).Fetch(ctx, nodeID(t, "b"), 3, []byte("m"), &discard{})
			})
		}
		time.Sleep(time.Second)
		err := stream.NewSnapshotFetcher(dial).Fetch(ctx, nodeID(t, "b"), 3, []byte("m"), &discard{})
		if fault.KindOf(err) != fault.Exhausted {
			t.Errorf("err=%v, want exhausted", err)
		}
		cancel()
		work.Wait()
	})
}

func BenchmarkSnapshot(b *testing.B) {
	source, _ := newFakeSource(16 << 20)
	f := fetcherOf(b, source, fast)
	b.SetBytes(16 << 20)
	for b.Loop() {
		if err := f.Fetch(b.Context(), nodeID(b, "b"), 3, []byte("m"), &discard{}); err != nil {
			b.Fatal(err)
		}
	}
}
