package join_test

import (
	"errors"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestCheckMembers(t *testing.T) {
	like := states.New(t, "a", "b")
	f := func(level cluster.FormatLevel, who outbound.Introduction, failure error, wantTooOld bool) {
		t.Helper()
		state, err := cluster.NewState(like.Blueprint(), like.Nodes(), level)
		if err != nil {
			t.Fatal(err)
		}
		contact := outboundmock.NewMockRecruiter(gomock.NewController(t))
		if level < cluster.LevelMin {
			contact.EXPECT().Introduce(gomock.Any(), "b:1").Return(who, failure)
		}
		err = join.CheckMembers(t.Context(), states.ID(t, "a"), state, contact)
		if (err != nil) != wantTooOld || errors.Is(err, join.ErrMemberTooOld) != wantTooOld {
			t.Errorf("at level %d beside %+v, %v: %v", level, who, failure, err)
		}
	}
	reading := func(clusterID string, level cluster.FormatLevel) outbound.Introduction {
		return outbound.Introduction{ClusterID: clusterID, Settings: cluster.Settings{FormatLevel: level}}
	}
	const old = cluster.LevelMin - 1
	f(old, reading("c1", old), nil, true)
	f(1, reading("c1", 0), nil, true)
	f(1, outbound.Introduction{}, fault.New(fault.Conflict, "wrong_version", ""), true)
	f(old, reading("c1", cluster.LevelMin), nil, false)
	f(old, reading("another", old), nil, false)
	f(old, outbound.Introduction{}, errUnreachable, false)
	f(cluster.LevelMin, reading("c1", old), nil, false)
}
