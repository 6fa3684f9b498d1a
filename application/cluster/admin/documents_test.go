package admin_test

import (
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/admin"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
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
