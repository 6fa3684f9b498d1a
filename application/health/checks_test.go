package health_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// membership is a member whose leader has replied, and reported the silent nodes and one under-replicated shard.
type membership struct {
	health.Membership
	silent []cluster.NodeID
	times  outbound.Times
}

func (*membership) Rejection() string                { return "" }
func (*membership) HasLeader() bool                  { return true }
func (m *membership) Times() outbound.Times          { return m.times }
func (m *membership) SilentNodes() []cluster.NodeID  { return m.silent }
func (*membership) Overdue() ([]shard.ID, time.Time) { return nil, time.Time{} }
func (*membership) UnderReplicated() []shard.ID      { return []shard.ID{0} }
func (*membership) ShardCount() int                  { return 1 }

func (*membership) Impeded([]outbound.ShardStatus) []shard.ID { return nil }

type mockedStorage struct{ outbound.ShardWriter }

func (mockedStorage) MemtableBytes() int64 { return 0 }

// finder returns a function that runs the check with a code on a member.
func finder(m *health.Member) func(code string) string {
	inspector := &health.Inspector{Disk: &health.Disk{}, Clock: states.Clock{}}
	inspector.Attach(m)
	checks := inspector.Checks()
	return func(code string) string {
		return checks[slices.IndexFunc(checks, func(c health.Check) bool { return c.Code == code })].Find()
	}
}

func TestMemberChecksWaitForAttach(t *testing.T) {
	if got := finder(nil)("under_replicated"); got != "" {
		t.Errorf("before Attach: %q", got)
	}
}

func TestMissingReplicasAreAProblemOnlyAfterAFailure(t *testing.T) {
	members := &membership{}
	find := finder(&health.Member{Cluster: members, View: meta.NewView(states.New(t, "a", "b"))})
	if find("copies_made") == "" || find("under_replicated") != "" {
		t.Errorf("while all nodes are up: %q and %q, want only the first",
			find("copies_made"), find("under_replicated"))
	}
	members.silent = []cluster.NodeID{states.ID(t, "b")}
	if find("copies_made") != "" || find("under_replicated") == "" {
		t.Errorf("with a node down: %q and %q, want only the second", find("copies_made"), find("under_replicated"))
	}
}

type adviceError string

func (adviceError) Error() string    { return "rejected" }
func (e adviceError) Advice() string { return string(e) }

func TestAdviceReplacesTheListOfUnreachableNodes(t *testing.T) {
	b, locator := states.ID(t, "b"), outboundmock.NewMockLocator(gomock.NewController(t))
	replicas := outboundmock.NewMockReplication(gomock.NewController(t))
	replicas.EXPECT().Shards().AnyTimes()
	find := finder(&health.Member{
		View: meta.NewView(states.New(t, "a", "b")), Cluster: &membership{silent: []cluster.NodeID{b}},
		Locator: locator, Replicas: replicas, Reports: liveNodes{},
	})
	const advice = "stop all nodes"
	for _, failure := range []error{nil, errors.New("no response"), adviceError("")} {
		locator.EXPECT().Failure(b).Return(failure)
		if got := find("nodes_silent"); !strings.Contains(got, "node rm b") {
			t.Errorf("after %v: %q, want the node's name", failure, got)
		}
	}
	locator.EXPECT().Failure(b).Return(fmt.Errorf("link to b:1: %w", adviceError(advice)))
	if got := find("nodes_silent"); got != advice {
		t.Errorf("%q, want %q", got, advice)
	}
}

func TestSeriesLimitNamesTheFullestShard(t *testing.T) {
	ctrl := gomock.NewController(t)
	replicas, storage := outboundmock.NewMockReplication(ctrl), outboundmock.NewMockShardWriter(ctrl)
	replicas.EXPECT().Shards().Return([]outbound.ShardStatus{{Shard: 0}, {Shard: 1}, {Shard: 2}})
	storage.EXPECT().LargestMetric(gomock.Any()).Times(3)
	for id, stored := range []int{85, 95, 10} {
		storage.EXPECT().CountSeries(shard.ID(id)).Return(outbound.SeriesCount{Stored: stored})
	}
	state := states.New(t, "a")
	find := finder(&health.Member{
		Replicas: replicas, Storage: mockedStorage{storage}, SeriesPerShard: 100, SeriesPerMetric: 100,
		View: meta.NewView(state),
	})
	if got, want := find("series_limit"), health.SeriesOfShard(1, 95, 100); got != want || got == "" {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestRetentionBehind(t *testing.T) {
	const hour = metric.Timestamp(time.Hour / time.Microsecond)
	f := func(now, retained metric.Timestamp, want time.Duration) {
		t.Helper()
		times := outbound.Times{Cluster: now, Retention: outbound.RetentionTime{At: retained}}
		m := &health.Member{View: meta.NewView(states.New(t, "a")), Cluster: &membership{times: times}}
		if got := m.RetentionBehind(); got != want {
			t.Errorf("at %v with the retention time %v: %v, want %v", now, retained, got, want)
		}
	}
	f(0, hour, 0)
	f(hour, 0, 0)
	f(5*hour, hour, 0) // Everything is kept, so being behind does no harm.
	f(hour, 5*hour, -4*time.Hour)
}

type seriesCache struct{ held, overflow int }

func (c seriesCache) Series() (held, overflow int) { return c.held, c.overflow }

func TestMemoryShortSaysWhatIsNeeded(t *testing.T) {
	f := func(perShard outbound.SeriesCount, cache seriesCache, want string) {
		t.Helper()
		ctrl := gomock.NewController(t)
		replicas, storage := outboundmock.NewMockReplication(ctrl), outboundmock.NewMockShardWriter(ctrl)
		replicas.EXPECT().Shards().Return([]outbound.ShardStatus{{Shard: 0}, {Shard: 1}})
		storage.EXPECT().CountSeries(gomock.Any()).Return(perShard).Times(2)
		find := finder(&health.Member{
			Replicas: replicas, Storage: mockedStorage{storage}, SeriesCache: cache, MemoryBytes: 1 << 30,
		})
		if got := find("memory_short"); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%+v, %+v: %q, want %q", perShard, cache, got, want)
		}
	}
	f(outbound.SeriesCount{Stored: 300_000}, seriesCache{held: 1_500_000}, "")
	f(outbound.SeriesCount{Stored: 1_000_000, Empty: 700_000}, seriesCache{}, "")
	f(outbound.SeriesCount{Stored: 1_000_000}, seriesCache{},
		"has 1GiB of memory but needs 3GiB for about 2000000 active series")
	f(outbound.SeriesCount{}, seriesCache{held: 1_000_000, overflow: 3_000_000},
		"needs 4GiB for about 4000000 active series")
}

// liveNodes are the reports that this node has polled.
type liveNodes []ownership.Report

func (l liveNodes) View() *ownership.View { return ownership.NewView(ownership.Reports{Live: l}) }

func TestLinkIsDownToANodeThatOnlySendsHeartbeats(t *testing.T) {
	a, b := states.ID(t, "a"), states.ID(t, "b")
	f := func(unreachableFor time.Duration, silent []cluster.NodeID, live liveNodes, want bool) {
		t.Helper()
		locator := outboundmock.NewMockLocator(gomock.NewController(t))
		locator.EXPECT().Contact(a).Return(false, unreachableFor, true)
		locator.EXPECT().Contact(b)
		got := finder(&health.Member{
			Self: b, View: meta.NewView(states.New(t, "a", "b")), Cluster: &membership{silent: silent},
			Locator: locator, Reports: live,
		})("link_down")
		if strings.Contains(got, "between a and b") != want {
			t.Errorf("%q, want the link: %v", got, want)
		}
	}
	f(time.Minute, nil, nil, true)
	f(time.Second, nil, nil, false)
	f(time.Minute, []cluster.NodeID{a}, nil, false)
	f(time.Minute, nil, liveNodes{{Node: a}}, false)
}
