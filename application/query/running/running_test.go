package running_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/query/running"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	domain "github.com/raftmetrics/raftmetrics/domain/query/running"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// wall is the clock of the bubble.
type wall struct{ began time.Time }

func (w wall) Now() time.Time { return time.Now() }

func (w wall) Monotonic() time.Duration { return time.Since(w.began) }

func newJournal(node string) *running.Journal { return running.NewJournal(node, wall{time.Now()}) }

func query(id string) domain.Query {
	return domain.Query{ID: id, Route: "/aggregate", Text: "metric=a"}
}

func TestJournalShowsRunningAndRecentQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, began := newJournal("a"), time.Now()
		_, first := j.Watch(t.Context(), time.Hour, query("1"))
		time.Sleep(time.Second)
		_, second := j.Watch(t.Context(), time.Hour, query("2"))
		time.Sleep(time.Second)
		if err := second(7, context.DeadlineExceeded); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("done=%v, want the query's own error", err)
		}
		running, ended := query("1"), query("2")
		running.Node, running.Started, running.Took = "a", began, 2*time.Second
		ended.Node, ended.Started, ended.Took, ended.SamplesRead, ended.Code = "a", began.Add(time.Second), time.Second,
			7, "timeout"
		want := domain.Report{
			Running: []domain.Query{running}, Slowest: []domain.Query{ended},
			Totals: []domain.Total{
				{
					Route:       "/aggregate",
					Text:        "metric=a",
					Count:       1,
					Took:        time.Second,
					Slowest:     time.Second,
					SamplesRead: 7,
				},
			},
		}
		if diff := cmp.Diff(want, j.Queries()); diff != "" || j.Running() != 1 {
			t.Errorf("%d run (-want +got):\n%s", j.Running(), diff)
		}
		if err := first(0, nil); err != nil {
			t.Errorf("done=%v", err)
		}
		time.Sleep(40 * time.Minute)
		if got := j.Queries(); len(got.Slowest) != 2 || got.Totals[0].Count != 2 {
			t.Errorf("after 40 minutes: %+v, want both queries", got)
		}
		time.Sleep(40 * time.Minute)
		if diff := cmp.Diff(domain.Report{}, j.Queries(), cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("after 80 minutes (-want +got):\n%s", diff)
		}
	})
}

// others are the journals of other nodes.
type others map[string]*running.Journal

var errSilent = fault.New(fault.Unavailable, "node_unreachable", "node c does not answer")

func (o others) At(node cluster.NodeID) outbound.Node {
	if j, ok := o[node.String()]; ok {
		return heard{Journal: j}
	}
	return silent{}
}

// heard is a node that serves its journal.
type heard struct {
	outbound.Node
	*running.Journal
}

func (h heard) Queries(context.Context) (domain.Report, error) { return h.Journal.Queries(), nil }

func (h heard) EndQuery(_ context.Context, id string) (int, error) { return h.End(id), nil }

type silent struct{ outbound.Node }

func (silent) Queries(context.Context) (domain.Report, error) { return domain.Report{}, errSilent }

func (silent) EndQuery(context.Context, string) (int, error) { return 0, errSilent }

// TestAdminReachesEveryNode ends a query of another node while a third one is unreachable.
func TestAdminReachesEveryNode(t *testing.T) {
	a, b := newJournal("a"), newJournal("b")
	state := states.New(t, "a", "b", "c")
	admin := running.NewAdmin(a, states.View(func() *cluster.State { return state }), others{"a": a, "b": b})
	_, own := a.Watch(t.Context(), time.Hour, query("1"))
	ctx, done := b.Watch(t.Context(), time.Hour, query("2"))
	got := admin.Queries(t.Context())
	if len(got.Running) != 2 || len(got.Missing) != 1 || got.Missing["c"] != errSilent.Message() {
		t.Errorf("%+v, want two running queries and a silent node c", got)
	}
	if err := admin.EndQuery(t.Context(), "2"); err != nil {
		t.Errorf("EndQuery=%v", err)
	}
	<-ctx.Done()
	if err := done(0, fmt.Errorf("read: %w", ctx.Err())); fault.From(err).Code() != "query_ended" {
		t.Errorf("the ended query got %v, want query_ended", err)
	}
	if err := admin.EndQuery(t.Context(), "3"); fault.From(err).Code() != "query_unseen" {
		t.Errorf("EndQuery of an unknown id with a silent node=%v, want query_unseen", err)
	}
	state = states.New(t, "a", "b")
	if err := admin.EndQuery(t.Context(), "3"); fault.From(err).Code() != "query_not_found" {
		t.Errorf("EndQuery of an unknown id=%v, want query_not_found", err)
	}
	if err := own(0, nil); err != nil {
		t.Error(err)
	}
}

// TestEndingALocalQueryCallsNoPeer checks that nodes that are down cannot delay it.
func TestEndingALocalQueryCallsNoPeer(t *testing.T) {
	journal, peer := newJournal("a"), outboundmock.NewMockNode(gomock.NewController(t))
	admin := running.NewAdmin(journal, meta.NewView(states.New(t, "a", "b")), &states.Members{Any: peer})
	ctx, done := journal.Watch(t.Context(), time.Hour, query("1"))
	if err := admin.EndQuery(t.Context(), "1"); err != nil {
		t.Fatal(err)
	}
	<-ctx.Done()
	if err := done(0, ctx.Err()); fault.From(err).Code() != "query_ended" {
		t.Errorf("the query got %v, want query_ended", err)
	}
	peer.EXPECT().EndQuery(gomock.Any(), "2").Return(0, nil)
	peer.EXPECT().EndQuery(gomock.Any(), "2").Return(1, nil)
	if err := admin.EndQuery(t.Context(), "2"); err != nil {
		t.Errorf("ending a query of another node: %v", err)
	}
}
