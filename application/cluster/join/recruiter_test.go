package join_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

var errUnreachable = fault.New(fault.Unavailable, "unreachable", "no answer")

// recruiter returns the recruiter of a, which is a member of the cluster of a and b and was configured with b, and its
// errors.
func recruiter(t *testing.T, leads bool) (*join.Recruiter, *outboundmock.MockRecruiter, *[]string) {
	t.Helper()
	ctrl := gomock.NewController(t)
	contact, proposer := outboundmock.NewMockRecruiter(ctrl), outboundmock.NewMockMetaGroup(ctrl)
	proposer.EXPECT().LeadsMeta().Return(leads).AnyTimes()
	view := meta.NewView(states.New(t, "a", "b"))
	failures := &[]string{}
	locator := outboundmock.NewMockLocator(gomock.NewController(t))
	locator.EXPECT().Learn(gomock.Any(), gomock.Any()).AnyTimes()
	return join.NewRecruiter(join.RecruiterConfig{
		Self: states.ID(t, "a"), Hosts: []string{"b:1"}, View: view, Storage: "duckdb", Contact: contact,
		Clock: states.Clock{}, Timer: states.Clock{},
		Locator:  locator,
		Balancer: lead.NewBalancer(view, states.NoReplies, proposer, states.Clock{}, states.Clock{}, time.Minute, nil),
		Observer: states.Failures(func(action string, err error) {
			*failures = append(*failures, action+": "+err.Error())
		}),
	}), contact, failures
}

// TestRecruiterRetriesAnAdoption has the waiting node hang, be unreachable, and fail to store its membership, before it
// accepts it. A repeated adoption after that is not sent.
func TestRecruiterRetriesAnAdoption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, contact, failures := recruiter(t, false)
		waiting := outbound.Introduction{Node: states.ID(t, "b"), Role: cluster.Worker, Incarnation: 1}
		member := waiting
		member.ClusterID = "c1"
		gomock.InOrder(
			contact.EXPECT().Introduce(gomock.Any(), "b:1").
				DoAndReturn(func(ctx context.Context, _ string) (outbound.Introduction, error) {
					<-ctx.Done()
					return outbound.Introduction{}, errUnreachable.WithCause(context.Cause(ctx))
				}),
			contact.EXPECT().Introduce(gomock.Any(), "b:1").Return(outbound.Introduction{}, errUnreachable),
			contact.EXPECT().Introduce(gomock.Any(), "b:1").Return(waiting, nil),
			contact.EXPECT().Adopt(gomock.Any(), "b:1", gomock.Any()).Return(errors.New("the disk is full")),
			contact.EXPECT().Introduce(gomock.Any(), "b:1").Return(waiting, nil),
			contact.EXPECT().Adopt(gomock.Any(), "b:1", gomock.Any()),
			contact.EXPECT().Introduce(gomock.Any(), "b:1").Return(member, nil),
		)
		began := time.Now()
		for range 5 {
			r.Round(t.Context())
		}
		if len(*failures) != 1 || time.Since(began) != join.ContactMax {
			t.Errorf("failures %q after %v, want only the failed adoption, and one deadline",
				*failures, time.Since(began))
		}
	})
}

// TestRecruiterSendsAReasonAgainThatWasNotReceived rejects a node of another cluster.
func TestRecruiterSendsAReasonAgainThatWasNotReceived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, contact, failures := recruiter(t, false)
		contact.EXPECT().Introduce(gomock.Any(), "b:1").
			Return(outbound.Introduction{Node: states.ID(t, "b"), ClusterID: "other"}, nil).Times(3)
		gomock.InOrder(
			contact.EXPECT().Reject(gomock.Any(), "b:1", gomock.Any()).Return(errUnreachable),
			contact.EXPECT().Reject(gomock.Any(), "b:1", gomock.Any()), // and not a third time
		)
		for range 3 {
			r.Round(t.Context())
		}
		if len(*failures) != 4 {
			t.Errorf("failures %q, want three rejections and one that was not sent", *failures)
		}
	})
}

// TestRecruiterRarelyContactsAMember runs a node that does not lead. Once the member is gone, every round contacts it.
func TestRecruiterRarelyContactsAMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, contact, _ := recruiter(t, false)
		member := outbound.Introduction{Node: states.ID(t, "b"), Incarnation: 1, ClusterID: "c1"}
		gomock.InOrder(
			contact.EXPECT().Introduce(gomock.Any(), "b:1").Return(member, nil).Times(2),
			contact.EXPECT().Introduce(gomock.Any(), "b:1").Return(outbound.Introduction{}, errUnreachable).Times(5),
		)
		for range 25 {
			r.Round(t.Context())
			time.Sleep(time.Second)
		}
	})
}

// TestRecruiterSkipsItself has a leader that has received no report for a while, not even its own.
func TestRecruiterSkipsItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, contact, _ := recruiter(t, true)
		if _, err := r.Balancer.Reports(t.Context()); err != nil { // It counts the silence from now on.
			t.Fatal(err)
		}
		time.Sleep(lead.SilentAfter + time.Second)
		contact.EXPECT().Introduce(gomock.Any(), "b:1").Return(outbound.Introduction{}, errUnreachable)
		r.Round(t.Context())
	})
}

func TestFounderWaitsForEveryHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		contact := outboundmock.NewMockRecruiter(gomock.NewController(t))
		self, err := cluster.NewNode(states.ID(t, "control"), cluster.Control, "control:1", 1)
		if err != nil {
			t.Fatal(err)
		}
		contact.EXPECT().Introduce(gomock.Any(), "b:1").
			DoAndReturn(func(ctx context.Context, _ string) (outbound.Introduction, error) {
				<-ctx.Done()
				return outbound.Introduction{}, context.Cause(ctx)
			})
		contact.EXPECT().Introduce(gomock.Any(), "c:1").Return(outbound.Introduction{}, errUnreachable)
		f := join.NewFounder(self, []string{"b:1", "c:1"}, states.New(t, "a").Blueprint(), "duckdb", contact,
			states.Clock{}, states.Clock{})
		state, err := f.Round(t.Context())
		if want := "waits for b:1 (no response within 4s), c:1 (no answer)"; state != nil || err == nil ||
			err.Error() != want {
			t.Errorf("Round=%v, %v, want %q", state, err, want)
		}
	})
}

// TestFounderWritesWhatAllNodesRead checks the level of a new cluster. It is not founded with a node that is too old.
func TestFounderWritesWhatAllNodesRead(t *testing.T) {
	for level, want := range map[cluster.FormatLevel]cluster.FormatLevel{
		0: 0, cluster.LevelMin - 1: 0, cluster.LevelMin: cluster.LevelMin, meta.FormatLevel() + 1: meta.FormatLevel(),
	} {
		contact := outboundmock.NewMockRecruiter(gomock.NewController(t))
		self, err := cluster.NewNode(states.ID(t, "control"), cluster.Control, "control:1", 1)
		if err != nil {
			t.Fatal(err)
		}
		contact.EXPECT().Introduce(gomock.Any(), "b:1").Return(outbound.Introduction{
			Node: states.ID(t, "b"), Incarnation: 1, Role: cluster.Worker,
			Settings: cluster.Settings{FormatLevel: level},
		}, nil)
		f := join.NewFounder(self, []string{"b:1"}, states.New(t, "a").Blueprint(), "duckdb", contact, states.Clock{},
			states.Clock{})
		state, err := f.Round(t.Context())
		if (err != nil) != (want == 0) || (err == nil && state.FormatLevel() != want) {
			t.Errorf("with a node of level %d: %+v, %v; want level %d", level, state, err, want)
		}
	}
}

// TestRecruiterRejectsAnOldVersion is about a version that cannot read what the cluster writes, as its shard map.
func TestRecruiterRejectsAnOldVersion(t *testing.T) {
	r, contact, failures := recruiter(t, false)
	if err := r.View.State().SetFormatLevel(3); err != nil {
		t.Fatal(err)
	}
	contact.EXPECT().Introduce(gomock.Any(), "b:1").
		Return(outbound.Introduction{Node: states.ID(t, "b"), Settings: cluster.Settings{FormatLevel: 2}}, nil)
	contact.EXPECT().Reject(gomock.Any(), "b:1", gomock.Any())
	r.Round(t.Context())
	if got := *failures; len(got) != 1 ||
		!strings.Contains(got[0], "reads formats up to level 2, and this cluster writes those of level 3") {
		t.Errorf("failures %q, want that the version is too old", got)
	}
}
