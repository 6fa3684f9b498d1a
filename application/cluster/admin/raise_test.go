package admin_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// waiting is a join.Health that remembers every reason.
type waiting struct{ reasons []string }

func (w *waiting) Waits(why func() string) {
	if why != nil {
		w.reasons = append(w.reasons, why())
	}
}

type stillMember struct{}

func (stillMember) IsRemoved() bool { return false }

// lowView returns the view of a cluster of a, b, c and d below the lowest level that this version writes.
func lowView(t *testing.T) *meta.View {
	t.Helper()
	like := states.New(t, "a", "b", "c", "d")
	state, err := cluster.NewState(like.Blueprint(), like.Nodes(), cluster.LevelMin-1)
	if err != nil {
		t.Fatal(err)
	}
	return meta.NewView(state)
}

// expectRaise has the leader apply one level command.
func expectRaise(t *testing.T, node *outboundmock.MockNode, view *meta.View) {
	t.Helper()
	node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).
		DoAndReturn(func(_ context.Context, data []byte) ([]byte, error) {
			command, err := meta.DecodeCommand(data)
			next := view.State().Clone()
			err = errors.Join(err, next.SetFormatLevel(command.FormatLevel))
			view.Update(next)
			return applied, err
		})
}

func TestRaiseToMin(t *testing.T) {
	const old = cluster.LevelMin - 1
	a, self := states.ID(t, "a"), states.ID(t, "d")
	for name, c := range map[string]struct {
		report   outbound.HeardReport
		isTooOld bool
	}{
		"a member reads more":         {report: outbound.HeardReport{Node: a, FormatLevel: cluster.LevelMin + 1}},
		"a member has never reported": {report: outbound.HeardReport{Node: a}},
		"an old member is down":       {report: outbound.HeardReport{Node: a, FormatLevel: old, Age: time.Minute}},
		"this node was old":           {report: outbound.HeardReport{Node: self, FormatLevel: old}},
		"an old member runs":          {report: outbound.HeardReport{Node: a, FormatLevel: old}, isTooOld: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, _, node := service(t)
				s.View = lowView(t)
				node.EXPECT().Reports(gomock.Any()).AnyTimes().Return([]outbound.HeardReport{
					c.report, {Node: states.ID(t, "b"), FormatLevel: cluster.LevelMin + 1},
				}, nil)
				want := old
				if !c.isTooOld {
					want = cluster.LevelMin
					expectRaise(t, node, s.View)
				}
				err := s.RaiseToMin(t.Context(), &waiting{})
				if got := s.View.State().FormatLevel(); got != want || (err != nil) != c.isTooOld ||
					errors.Is(err, join.ErrMemberTooOld) != c.isTooOld {
					t.Errorf("level %d, %v, want %d", got, err, want)
				}
			})
		})
	}
}

// TestRaiseWaitsForAQuorum has no leader for an hour. Health and the log name the reason once.
func TestRaiseWaitsForAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _, node := service(t)
		observer := outboundmock.NewMockObserver(gomock.NewController(t))
		observer.EXPECT().TaskFailed("raise the format level", gomock.Any())
		s.View, s.Observer, s.Membership = lowView(t), observer, stillMember{}
		elected := time.Now().Add(time.Hour)
		node.EXPECT().Reports(gomock.Any()).AnyTimes().
			DoAndReturn(func(context.Context) ([]outbound.HeardReport, error) {
				if time.Now().Before(elected) {
					return nil, errUnreachable
				}
				return []outbound.HeardReport{{Node: states.ID(t, "b"), FormatLevel: cluster.LevelMin}}, nil
			})
		expectRaise(t, node, s.View)
		var health waiting
		err := s.RaiseToMin(t.Context(), &health)
		if err != nil || len(health.reasons) != 2 ||
			!strings.Contains(health.reasons[1], "majority of the nodes [a b c]") {
			t.Errorf("RaiseToMin=%v after waiting for %q", err, health.reasons)
		}
	})
}
