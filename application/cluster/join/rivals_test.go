package join_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// search has node a of cluster c1 find somebody at the address of its unreachable member b. It returns the problem
// of a, and the reason that a has sent there.
func search(t *testing.T, who outbound.Introduction) (problem, reason string) {
	t.Helper()
	ctrl := gomock.NewController(t)
	contact, locator := outboundmock.NewMockRecruiter(ctrl), outboundmock.NewMockLocator(ctrl)
	locator.EXPECT().Contact(states.ID(t, "a"))
	locator.EXPECT().Contact(states.ID(t, "b")).Return(false, 0, true)
	contact.EXPECT().Introduce(gomock.Any(), "b:1").Return(who, nil)
	contact.EXPECT().Reject(gomock.Any(), "b:1", gomock.Any()).AnyTimes().
		DoAndReturn(func(_ context.Context, _, text string) error {
			reason = text
			return nil
		})
	r := join.NewRivals(join.RivalsConfig{
		View: meta.NewView(states.New(t, "a", "b")), Locator: locator, Contact: contact,
		Clock: states.Clock{}, Timer: states.Clock{},
	})
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if err := r.Run(ctx); err != nil || r.Err() != nil {
		t.Errorf("Run=%v, Err=%v, want a node that serves", err, r.Err())
	}
	return r.Find(), reason
}

func TestOnlyAMembersNameInAnotherClusterIsARival(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(node, clusterID string, want bool) {
			t.Helper()
			problem, reason := search(t, outbound.Introduction{Node: states.ID(t, node), ClusterID: clusterID})
			if strings.Contains(problem, "two clusters") != want || (reason != "") != want {
				t.Errorf("problem %q, sent %q, want both: %v", problem, reason, want)
			}
		}
		f("b", "c2", true)
		f("b", "c1", false)
		f("b", "", false)
		f("x", "c2", false)
	})
}

func TestOnlyALoneFounderStopsServing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, reason := search(t, outbound.Introduction{Node: states.ID(t, "b"), ClusterID: "c2"})
		ctrl := gomock.NewController(t)
		reader, writer := outboundmock.NewMockReader(ctrl), outboundmock.NewMockShardWriter(ctrl)
		reader.EXPECT().Read(gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes()
		writer.EXPECT().Admit(gomock.Any(), 1).AnyTimes()
		storage := inboundmock.NewMockStorage(ctrl)
		storage.EXPECT().Verify(gomock.Any()).AnyTimes()
		f := func(stops bool, c join.RivalsConfig, members ...string) {
			t.Helper()
			c.View = meta.NewView(states.New(t, members...))
			c.Clock = states.Clock{}
			r := join.NewRivals(c)
			check := func(problem, stopped bool) {
				t.Helper()
				if _, err := r.GuardVerification(storage).Verify(t.Context()); (err != nil) != stopped {
					t.Errorf("Verify=%v, want an error: %v", err, stopped)
				}
				_, errRead := r.GuardReads(reader).Read(t.Context(), reads.Target{}, nil)
				errWrite := r.GuardWrites(writer).Admit(t.Context(), 1)
				if (r.Find() != "") != problem || (errRead != nil) != stopped || (errWrite != nil) != stopped {
					t.Errorf("problem %q, read %v, write %v", r.Find(), errRead, errWrite)
				}
			}
			r.Hear(join.Rejection{ClusterID: "c0", Reason: "that of a mistaken node add"})
			check(false, false)
			r.Hear(join.Rejection{ClusterID: "c0", Reason: reason})
			check(true, stops)
			time.Sleep(time.Minute)
			check(false, false)
		}
		f(true, join.RivalsConfig{}, "b")
		f(false, join.RivalsConfig{Hosts: []string{"x:1"}}, "b")
		f(false, join.RivalsConfig{Recovered: true}, "b")
		f(false, join.RivalsConfig{}, "b", "x")
	})
}
