package join_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestOutsiders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(host string, who outbound.Introduction, err error, want string) {
			t.Helper()
			r, contact, _ := recruiter(t, false)
			r.Hosts = []string{host}
			contact.EXPECT().Reject(gomock.Any(), host, gomock.Any()).AnyTimes()
			contact.EXPECT().Introduce(gomock.Any(), host).Return(who, err).MinTimes(1).MaxTimes(2)
			for range 2 {
				r.Round(t.Context())
				if got := r.FindOutsiders(); (got == "") != (want == "") || !strings.Contains(got, want) {
					t.Errorf("problem %q, want %q", got, want)
				}
			}
			contact.EXPECT().Introduce(gomock.Any(), host).Return(outbound.Introduction{}, errUnreachable).AnyTimes()
			r.Round(t.Context())
			if got := r.FindOutsiders(); got != "" {
				t.Errorf("problem %q after the host has stopped", got)
			}
		}
		self, member := states.ID(t, "a"), states.ID(t, "b")
		errSecret := fault.New(fault.Unauthenticated, "wrong_key", "the secrets differ")
		f("x:1", outbound.Introduction{Node: self, ClusterID: "c2"}, nil, "x:1 is a of another cluster")
		f("x:1", outbound.Introduction{Node: self, ClusterID: "c1", IsCopy: true}, nil, "x:1 runs on a copy")
		f("x:1", outbound.Introduction{IsForeign: true}, errSecret, "another secret")

		f("own-alias:1", outbound.Introduction{Node: self, ClusterID: "c1"}, nil, "")
		f("member-alias:1", outbound.Introduction{Node: member, ClusterID: "c1"}, nil, "")
		f("waiting:1", outbound.Introduction{Node: states.ID(t, "x")}, nil, "")
		f("rotated-secret:1", outbound.Introduction{}, errSecret, "")
		f("b:1", outbound.Introduction{Node: member, ClusterID: "c2"}, nil, "") // a rival
	})
}
