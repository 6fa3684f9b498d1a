package span_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/query/span"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

var (
	name         = must(metric.New("m"))
	linearizable = consistency.Read{Shards: onlyShard}
)

// daily returns a world with one sample of m on each day, of which 10 are dropped.
func daily(t *testing.T, nodes int) *world {
	t.Helper()
	var samples []sample
	for day := range archive.Day(days) {
		samples = append(samples, sample{"m", (firstDay + day).Start(), float64(day)})
	}
	w := newWorld(t.Context(), samples, 10, nodes)
	w.drop(t.Context(), 10)
	return w
}

func since(day archive.Day) aggregate.TimeRange {
	return must(aggregate.NewTimeRange(new((firstDay + day).Start()), nil))
}

func samplesSince(day archive.Day) rawdata.Query {
	return must(rawdata.NewQuery(rawdata.Selector{Metric: name, Range: since(day)}))
}

func TestRecentQueriesNeedNeitherLeaderNorArchive(t *testing.T) {
	t.Parallel()
	w := daily(t, 3)
	peers := outboundmock.NewMockPeers(gomock.NewController(t))
	q := span.New(span.Config{Shards: localOf(w.shard), Peers: peers, View: w, Leader: w})
	w.known = 9 // The gateway lags, but not about these days.
	if got := must(q.Samples(t.Context(), linearizable, samplesSince(11))).Len(); got != 9 {
		t.Errorf("%d samples, want 9", got)
	}
	w.known = 10
	steps := aggregate.QuerySpec{Metric: name, Range: since(11), Detail: aggregate.DetailSteps | aggregate.DetailLead}
	table := must(q.Partials(t.Context(), linearizable, must(aggregate.NewQuery(steps))))
	if got := table.Groups[0].Cells[0].Partial.Details().Steps.Increase.High; got != 9 {
		t.Errorf("increase %v, want 9", got)
	}
	if _, found, err := q.Latest(t.Context(), linearizable, name, metric.Matchers{}); !found || err != nil {
		t.Errorf("Latest found %v, %v", found, err)
	}
	if w.fetched != 0 {
		t.Errorf("the state was fetched %d times, want never", w.fetched)
	}
}

func TestTheArchiveIsReadWithAFreshState(t *testing.T) {
	t.Parallel()
	w := daily(t, 3)
	w.noLeader = errors.New("no leader")
	if _, err := w.querier().Samples(t.Context(), linearizable, samplesSince(0)); fault.From(err).Code() !=
		"archive_state" {
		t.Errorf("a linearizable read without a leader: %v, want archive_state", err)
	}
	stale := consistency.Read{Shards: onlyShard, Requirement: consistency.Of(consistency.None)}
	if got := must(w.querier().Samples(t.Context(), stale, samplesSince(0))).Len(); got != days {
		t.Errorf("%d samples with level none, want %d", got, days)
	}
}

// dropping is a store that drops days while it is read.
type dropping struct {
	outbound.ShardReader
	drop func()
}

func (d dropping) ReadSamples(ctx context.Context, shards []shard.ID, q rawdata.Query) (rawdata.Result, error) {
	d.drop()
	return d.ShardReader.ReadSamples(ctx, shards, q)
}

func TestADropDuringTheReadIsCaught(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	store := dropping{w.shard, func() {
		w.dropped = 15
		w.drop(t.Context(), 15)
	}}
	q := span.New(span.Config{Shards: localOf(store), Peers: w, View: w, Leader: w})
	if got := must(q.Samples(t.Context(), linearizable, samplesSince(12))).Len(); got != 8 {
		t.Errorf("%d samples, want 8", got)
	}
}

func TestAShardAheadOfTheStateIsAnError(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	w.drop(t.Context(), 15)
	_, err := w.querier().Samples(t.Context(), linearizable, samplesSince(12))
	if fault.KindOf(err) != fault.Unavailable {
		t.Errorf("%v, want Unavailable", err)
	}
}

// scans records which node was asked for which days. A node responds with its error in errs, if any.
type scans struct {
	sync.Mutex
	days   map[cluster.NodeID][]archive.Day
	hidden archive.Hidden
}

func scanSamples(t *testing.T, w *world, errs ...error) (*scans, error) {
	t.Helper()
	ctrl, s := gomock.NewController(t), &scans{days: map[cluster.NodeID][]archive.Day{}}
	peers := outboundmock.NewMockPeers(ctrl)
	for i, id := range w.nodes {
		node := outboundmock.NewMockNode(ctrl)
		peers.EXPECT().At(id).Return(node).AnyTimes()
		node.EXPECT().ArchiveSamples(gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
			func(_ context.Context, view archive.View, _ rawdata.Query) (rawdata.Result, error) {
				if i < len(errs) {
					return nil, errs[i]
				}
				s.Lock()
				defer s.Unlock()
				for _, v := range view.Versions {
					s.days[id], s.hidden = append(s.days[id], v.Day), view.Hidden
				}
				slices.Sort(s.days[id])
				return make(rawdata.Result, 1), nil
			})
	}
	q := span.New(span.Config{Shards: localOf(w.shard), Peers: peers, View: w, Leader: w})
	_, err := q.Samples(t.Context(), linearizable, samplesSince(0))
	return s, err
}

func TestDaysAreSpreadAndFailOver(t *testing.T) {
	t.Parallel()
	const archived = 365
	w := newWorld(t.Context(), nil, archived, 3)
	before := must(scanSamples(t, w)).days
	for _, id := range w.nodes {
		if n := len(before[id]); n < archived/5 {
			t.Errorf("%v scans %d of %d days", id, n, archived)
		}
	}
	check := func(after map[cluster.NodeID][]archive.Day) {
		t.Helper()
		if n := len(after[w.nodes[1]]) + len(after[w.nodes[2]]); n != archived {
			t.Errorf("the other nodes scan %d days, want %d", n, archived)
		}
		for _, day := range before[w.nodes[1]] {
			if !slices.Contains(after[w.nodes[1]], day) {
				t.Fatalf("%v has left the node that has it in its cache", day)
			}
		}
	}
	down := fault.New(fault.Unavailable, "node_unreachable", "down")
	check(must(scanSamples(t, w, down)).days)
	w.silent = w.nodes[:1]
	check(must(scanSamples(t, w)).days)

	w.silent = nil
	missing := fault.New(fault.Unavailable, "archive_object_missing", "a part is missing")
	if _, err := scanSamples(t, w, down, missing, down); !errors.Is(err, missing) {
		t.Errorf("%v, want %v", err, missing)
	}
	if _, err := scanSamples(t, w, rawdata.ErrTooMany); !errors.Is(err, rawdata.ErrTooMany) {
		t.Errorf("%v, want %v without failover", err, rawdata.ErrTooMany)
	}
}

func TestScansGetTheirTombstones(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	w.deletions = []archive.Deletion{{Metrics: []metric.Metric{must(metric.New("other")), name}, Range: since(9)}}
	if got := must(scanSamples(t, w)).hidden.Tombstones; len(got) != 1 || got[0].Metric != name {
		t.Errorf("tombstones %+v, want only that of %v", got, name)
	}
}

func TestPushdownEndsAtTheBoundary(t *testing.T) {
	t.Parallel()
	w := daily(t, 1)
	f := func(day archive.Day, wantRejected bool) {
		t.Helper()
		q := must(rangefunc.NewQuery(0, 1, rangefunc.Part{
			Metric: name, Function: rangefunc.Newest, Aggregation: rangefunc.Sum, Range: time.Minute,
			First: int64((firstDay + day).Start()) / 1000,
		}))
		got := must(w.querier().Pushdown(t.Context(), linearizable, q))[0]
		if got.Rejected != wantRejected || (len(got.Groups) == 0) != wantRejected {
			t.Errorf("day %d: %+v, want rejected %v", day, got, wantRejected)
		}
	}
	f(10, true)
	f(11, false)
}
