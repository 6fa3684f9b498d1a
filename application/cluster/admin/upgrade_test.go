package admin_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestUpgrade(t *testing.T) {
	for _, c := range []struct {
		name         string
		b, d         outbound.HeardReport
		want         cluster.FormatLevel
		code, behind string
	}{
		{name: "nothing new", b: outbound.HeardReport{FormatLevel: 1}, d: outbound.HeardReport{
			FormatLevel: 1,
		}, want: 1},
		{name: "all read the next level", b: outbound.HeardReport{FormatLevel: 2}, d: outbound.HeardReport{
			FormatLevel: 2,
		}, want: 2},
		{
			name: "one does not", b: outbound.HeardReport{FormatLevel: 2},
			d:    outbound.HeardReport{FormatLevel: 1, Version: "v1.0"},
			code: "version_behind", behind: "node d runs v1.0, which reads up to level 1",
		},
		{
			name: "one has not reported", b: outbound.HeardReport{FormatLevel: 2},
			code: "version_behind", behind: "node d has not said",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // a missing report is waited for
				s, view, node := service(t)
				c.b.Node, c.d.Node = states.ID(t, "b"), states.ID(t, "d")
				node.EXPECT().Reports(gomock.Any()).Return([]outbound.HeardReport{c.b, c.d}, nil).MinTimes(1)
				if c.want > 1 {
					node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).DoAndReturn(
						func(_ context.Context, data []byte) ([]byte, error) {
							command, err := meta.DecodeCommand(data)
							if err != nil || command.FormatLevel != c.want {
								t.Errorf("proposed %+v, %v", command, err)
							}
							next := view.State().Clone()
							if err := next.SetFormatLevel(command.FormatLevel); err != nil {
								return nil, err
							}
							view.Update(next)
							return applied, nil
						})
				}
				level, err := s.Upgrade(t.Context())
				if level != c.want || codeOf(err) != c.code || err != nil && !strings.Contains(err.Error(), c.behind) {
					t.Errorf("Upgrade=%d, %v, want %d or %s with %q", level, err, c.want, c.code, c.behind)
				}
			})
		})
	}
}

// TestUpgradeWaitsForReports upgrades just after a start, when no node has reported. The reports come a second later,
// or never.
func TestUpgradeWaitsForReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _, node := service(t)
		began := time.Now()
		come := began.Add(time.Second)
		node.EXPECT().Reports(gomock.Any()).AnyTimes().
			DoAndReturn(func(context.Context) ([]outbound.HeardReport, error) {
				reports := []outbound.HeardReport{{Node: states.ID(t, "b")}, {Node: states.ID(t, "d")}}
				if !time.Now().Before(come) {
					reports[0].FormatLevel, reports[1].FormatLevel = 2, 1
				}
				return reports, nil
			})
		if _, err := s.Upgrade(t.Context()); codeOf(err) != "version_behind" || time.Since(began) != time.Second {
			t.Errorf("Upgrade=%v after %v, want version_behind after a second", err, time.Since(began))
		}
		come = began.Add(time.Hour)
		if _, err := s.Upgrade(t.Context()); codeOf(err) != "versions_unknown" || fault.From(err).RetryAfter() == 0 {
			t.Errorf("Upgrade=%v, want versions_unknown and when to try again", err)
		}
	})
}
