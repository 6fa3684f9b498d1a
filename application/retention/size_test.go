package retention_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/retention"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

const today archive.Day = 20_000

// sized is node a, with 1 MiB a shard for each of the last ten days. A cut-off frees space after a fence, a flush and
// a measurement.
type sized struct {
	outbound.ClusterView
	outbound.Heartbeat
	outbound.Replication
	self                       cluster.NodeID
	state                      *cluster.State
	times                      outbound.Times
	usage, inMemory            archive.Usage
	slack                      archive.Usage // counted until a vacuum
	proposed, applied, flushed metric.Timestamp
	future, forever            bytesize.Size
	flushErr                   error
	flushes                    int
}

func newSized(t *testing.T, limit bytesize.Size) *sized {
	t.Helper()
	n := &sized{self: states.ID(t, "a"), state: states.New(t, "a")}
	n.times = outbound.Times{Cluster: today.Start() + 1, Retention: outbound.RetentionTime{At: today.Start() + 1}}
	err := errors.Join(
		n.state.SetFormatLevel(cluster.LevelMin),
		n.state.SetRetention(metric.RetentionPolicy{Size: limit}),
	)
	if err != nil {
		t.Fatal(err)
	}
	for day := today - 9; day <= today; day++ {
		n.usage = append(n.usage, archive.UsageSpan{First: day, End: day + 1, Bytes: 1 << 20})
	}
	return n
}

func (n *sized) State() *cluster.State        { return n.state.Clone() }
func (n *sized) Times() outbound.Times        { return n.times }
func (*sized) Refresh(context.Context) error  { return nil }
func (*sized) Shards() []outbound.ShardStatus { return []outbound.ShardStatus{{}} }

func (*sized) Boundary(shard.ID) (archive.Boundary, bool)       { return archive.Unbounded(), true }
func (*sized) TaskFailed(string, error)                         {}
func (*sized) DaysTrimmed(_ metric.Trimmed, _, _ bytesize.Size) {}
func (n *sized) Trim(_ context.Context, t cluster.Trim) error   { return n.state.Trim(t) }

// StoreCounted passes the state through its encoding, as a restart does.
func (n *sized) StoreCounted(_ context.Context, c cluster.Counted) error {
	n.state.Count(c)
	data, err := meta.EncodeState(n.state)
	if err == nil {
		n.state, err = meta.DecodeState(data)
	}
	return err
}

func (n *sized) Retain(_ context.Context, id shard.ID, c metric.Cutoffs) error {
	if id == 0 { // Shards are called concurrently.
		n.proposed = c.Default
	}
	return nil
}

func (n *sized) Fence(context.Context, []shard.ID) error {
	n.applied = n.proposed
	return nil
}

func (n *sized) Flush(context.Context) error {
	n.flushes++
	if n.flushes > 1 && n.flushErr != nil {
		return n.flushErr
	}
	n.flushed = n.applied
	n.usage, n.inMemory = append(n.usage, n.inMemory...), nil
	return nil
}

func (n *sized) Usage() archive.Usage {
	exempt := archive.Usage{{First: today + 1, End: today + 2, Bytes: n.future + n.forever}}
	return slices.Repeat(slices.Concat(n.usage, n.slack, exempt), len(n.state.ShardsOn(n.self)))
}

func (n *sized) newTrimmer() *retention.Trimmer {
	return retention.NewTrimmer(retention.TrimmerConfig{
		Self: n.self, View: n, Heartbeat: n, Store: n, Proposer: n, Replicas: n, Flusher: n, Files: n,
		Timer: &rig{}, Observer: n,
	})
}

func (n *sized) Measure(context.Context, shard.ID, metric.RetentionPolicy, archive.Day) (archive.Breakdown, error) {
	n.slack = nil
	n.usage = slices.DeleteFunc(n.usage, func(s archive.UsageSpan) bool { return s.End.Start() <= n.flushed })
	return archive.Breakdown{Future: n.future, Forever: n.forever, History: n.usage}, nil
}

func TestTrimmer(t *testing.T) {
	f := func(name string, limit bytesize.Size, prepare func(*sized), wantFirst archive.Day, wantProblem string) {
		synctest.Test(t, func(t *testing.T) {
			n := newSized(t, limit)
			prepare(n)
			trimmer := n.newTrimmer()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err := trimmer.Run(ctx)
			first, problem := archive.DayOf(n.state.Retention().Trimmed.Before), trimmer.FindExceeded()
			if err != nil || first != wantFirst || n.flushes > 10 {
				t.Errorf("%s: keeps from %v after %d flushes, %v, want %v", name, first, n.flushes, err, wantFirst)
			}
			if !strings.Contains(problem, wantProblem) || (problem == "") != (wantProblem == "") {
				t.Errorf("%s: problem %q, want %q", name, problem, wantProblem)
			}
		})
	}
	plain := func(*sized) {}
	f("only the option", 0, plain, 0, "")
	f("at the limit", 10<<20, plain, 0, "")
	f("over the limit", 6<<20, plain, today-5, "")
	f("sparse years", 6<<20, func(n *sized) {
		n.usage = append(n.usage, archive.UsageSpan{First: 100, End: today - 9, Bytes: 50_000})
	}, today-5, "")
	f("too small", 1<<20, plain, today-2, "last two days")
	f("clock ahead", 1<<20, func(n *sized) { n.times.Cluster = (today + 100).Start() }, today-2, "last two days")
	f("new cluster", 1<<20, func(n *sized) { n.times.Retention.Young = true }, 0, "retention confirm")
	f("nothing is freed", 1<<20, func(n *sized) { n.flushErr = errors.New("broken") }, today-8, "freeing space fails")
	future := func(n *sized) { n.future = 20 << 20 }
	f("future samples", 10<<20, future, 0, "20.0 MiB of samples dated after "+today.String())
	f("future samples and growth", 6<<20, future, today-5, "samples dated after")
	forever := func(size bytesize.Size) func(*sized) {
		return func(n *sized) {
			n.forever = size
			policy := n.state.Retention()
			policy.Rules = []metric.RetentionRule{{Pattern: "billing"}}
			if err := n.state.SetRetention(policy); err != nil {
				t.Error(err)
			}
		}
	}
	f("kept forever", 10<<20, forever(2<<20), today-7, "")
	f("kept forever, and cannot fit", 10<<20, forever(9<<20), 0, "9.0 MiB of metrics that a rule keeps forever")
	f("nothing is archived", 1<<20, func(n *sized) {
		settings := archive.Settings{URL: "/archive", After: 24 * time.Hour, KeepLocal: 24 * time.Hour}
		if err := n.state.ChangeArchive(archive.Change{Configure: &archive.Configure{To: settings}}); err != nil {
			t.Error(err)
		}
	}, 0, "not archived yet")
}

func TestPreviewOfASize(t *testing.T) {
	n, queries := newSized(t, 0), inboundmock.NewMockQueries(gomock.NewController(t))
	queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).AnyTimes().Return(inbound.Listed{}, nil)
	n.usage, n.inMemory = nil, n.usage
	n.slack = archive.Usage{{First: today - 9, End: today + 1, Bytes: 2 << 20}}
	current := &rig{}
	admin := retention.NewAdmin(retention.AdminConfig{
		Policy: current, Heartbeat: n, Queries: queries, Self: states.ID(t, "a"), View: n, Files: n, Flusher: n,
	})
	for limit, want := range map[bytesize.Size]archive.Day{6 << 20: today - 5, 1 << 20: today - 2} {
		b, err := admin.Expiring(t.Context(), metric.RetentionPolicy{Size: limit})
		if err != nil || !b.Estimated || len(b.Spans) != 1 || b.Spans[0].To != want.Start() {
			t.Errorf("%v: %+v, %v, want an estimate until %v", limit, b, err, want)
		}
		current.policy.Size = limit
		b, err = admin.Backlog(t.Context(), cluster.NodeID{})
		if err != nil || !b.Estimated || len(b.Spans) != 1 || b.Spans[0].To != want.Start() {
			t.Errorf("%v: backlog %+v, %v, want an estimate until %v", limit, b, err, want)
		}
	}
	n.flushErr = errors.New("broken")
	if b, err := admin.Backlog(t.Context(), cluster.NodeID{}); err != nil || !b.Partial {
		t.Errorf("without a flush: %+v, %v, want a partial backlog", b, err)
	}
}
