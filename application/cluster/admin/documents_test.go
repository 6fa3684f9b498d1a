package admin_test

import (
	"context"
	"fmt"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/admin"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

func TestFenceOutlastsALeaderChange(t *testing.T) {
	s, view, node := service(t)
	next := view.State().Clone()
	if err := next.SetFormatLevel(cluster.LevelMin); err != nil {
		t.Fatal(err)
	}
	view.Update(next)
	gomock.InOrder(
		node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(nil, outbound.ErrAmbiguous),
		node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(applied, nil),
	)
	if err := admin.NewDocuments(s, nil).Fence(t.Context()); err != nil {
		t.Errorf("Fence=%v", err)
	}
}

func TestFenceCatchesUpWithARaisedLevel(t *testing.T) {
	s, view, node := service(t)
	known := view.State().FormatLevel()
	raised := view.State().Clone()
	if err := raised.SetFormatLevel(known + 1); err != nil {
		t.Fatal(err)
	}
	rejection := fault.From(raised.SetFormatLevel(known))
	outcome := fmt.Appendf(nil, `{"format":1,"kind":%d,"code":%q,"epoch":%d}`,
		rejection.Kind(), rejection.Code(), raised.Epoch())
	node.EXPECT().ProposeMeta(gomock.Any(), gomock.Any()).Return(outcome, nil)
	heartbeat := outboundmock.NewMockHeartbeat(gomock.NewController(t))
	heartbeat.EXPECT().Refresh(gomock.Any()).DoAndReturn(func(context.Context) error {
		view.Update(raised)
		return nil
	})
	if err := admin.NewDocuments(s, heartbeat).Fence(t.Context()); err != nil || view.State().FormatLevel() != known+1 {
		t.Errorf("Fence = %v, with level %d, want %d", err, view.State().FormatLevel(), known+1)
	}
}
