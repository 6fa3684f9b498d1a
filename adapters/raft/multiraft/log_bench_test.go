package multiraft_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/cputime"
)

// echo is a state machine that only counts.
type echo struct{}

func (echo) Apply(_ context.Context, _ shard.ID, entries []inbound.Entry) ([][]byte, error) {
	n := 0
	for i := range entries {
		n += len(entries[i].Commands)
	}
	return make([][]byte, n), nil
}

// machine is this machine's clock and entropy.
type machine struct{ start time.Time }

func (m machine) Now() time.Time                         { return time.Now() }
func (m machine) Monotonic() time.Duration               { return time.Since(m.start) }
func (m machine) After(d time.Duration) <-chan time.Time { return time.After(d) }
func (m machine) Uint64() uint64                         { return rand.Uint64() }

// BenchmarkProposeDurable measures the throughput of single commands with the real log on disk.
func BenchmarkProposeDurable(b *testing.B) {
	for _, writers := range []int{1, 8, 64} {
		b.Run(fmt.Sprintf("writers=%d", writers), func(b *testing.B) {
			withDisk(b, nil, func(node *multiraft.Node) { proposeAll(b, node, writers) })
		})
	}
}

// withDisk calls do with a node of eight shards that has the real log.
func withDisk(b *testing.B, observer multiraft.Observer, do func(*multiraft.Node)) {
	b.Helper()
	log, err := raftlog.Open(raftlog.Options{
		Dir: filepath.Join(b.TempDir(), "log"), FS: raftlog.PrivateFS(), Log: zerolog.Nop(),
		Fatal: func(err error) { panic(err) },
	})
	if err != nil {
		b.Fatal(err)
	}
	clock := machine{start: time.Now()}
	cfg := multiraft.Config{Log: log, Applier: echo{}, Clock: clock, Timer: clock, Entropy: clock, Observer: observer}
	for id := range shard.ID(8) {
		cfg.Shards = append(cfg.Shards, multiraft.ShardConfig{Shard: id, ReplicaID: 1, Founders: []uint64{1}})
	}
	node, err := multiraft.New(cfg)
	if err != nil {
		b.Fatal(err)
	}
	ctx, stop := context.WithCancel(b.Context())
	done := make(chan error, 1)
	go func() { done <- node.Run(ctx) }()
	if err := node.Fence(b.Context(), []shard.ID{0, 1, 2, 3, 4, 5, 6, 7}); err != nil {
		b.Fatal(err)
	}
	do(node)
	stop()
	if err := <-done; err != nil {
		b.Fatal(err)
	}
	if err := log.Close(); err != nil {
		b.Fatal(err)
	}
}

// writes counts writes to the log.
type writes struct{ atomic.Int64 }

func (w *writes) LogWritten(int, int, int, time.Duration) { w.Add(1) }
func (*writes) ProposalFinished(time.Duration, error)     {}
func (*writes) BatchProposed(int, int)                    {}
func (*writes) EntriesApplied(int, int, time.Duration)    {}

// BenchmarkWriteOfAllShards measures a command for each of eight shards, proposed one by one and together.
func BenchmarkWriteOfAllShards(b *testing.B) {
	command := make([]byte, 5_000)
	for name, write := range map[string]func(*multiraft.Node){
		"single": func(node *multiraft.Node) {
			var group sync.WaitGroup
			for id := range shard.ID(8) {
				group.Go(func() {
					if _, err := node.Propose(b.Context(), id, command); err != nil {
						b.Error(err)
					}
				})
			}
			group.Wait()
		},
		"together": func(node *multiraft.Node) {
			var commands []outbound.ShardCommand
			for id := range shard.ID(8) {
				commands = append(commands, outbound.ShardCommand{Shard: id, Command: command})
			}
			node.ProposeEach(b.Context(), commands, func(_ int, _ []byte, err error) {
				if err != nil {
					b.Error(err)
				}
			})
		},
	} {
		b.Run(name, func(b *testing.B) {
			var count writes
			withDisk(b, &count, func(node *multiraft.Node) {
				before, used := count.Load(), cputime.Used(b)
				for b.Loop() {
					write(node)
				}
				b.ReportMetric(float64(count.Load()-before)/float64(b.N), "log-writes/op")
				b.ReportMetric(float64((cputime.Used(b)-used).Microseconds())/float64(b.N), "cpu-us/op")
			})
		})
	}
}

func proposeAll(b *testing.B, node *multiraft.Node, writers int) {
	b.Helper()
	command := make([]byte, 100)
	took := make([]time.Duration, b.N)
	var next atomic.Int64
	var group sync.WaitGroup
	b.ResetTimer()
	for range writers {
		group.Go(func() {
			for i := next.Add(1); i <= int64(b.N); i = next.Add(1) {
				start := time.Now()
				if _, err := node.Propose(b.Context(), shard.ID(i%8), command); err != nil {
					b.Error(err)
					return
				}
				took[i-1] = time.Since(start)
			}
		})
	}
	group.Wait()
	b.StopTimer()
	slices.Sort(took)
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "proposals/s")
	b.ReportMetric(float64(took[len(took)/2].Microseconds()), "p50-us")
	b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "p99-us")
}
