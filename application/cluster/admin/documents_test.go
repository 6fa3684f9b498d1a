package admin_test

import (
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/admin"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// TestDocumentsBeforeTheUpgrade: nothing is proposed while the leader may run an earlier release.
func TestDocumentsBeforeTheUpgrade(t *testing.T) {
	s, _, _ := service(t)
	documents := admin.NewDocuments(s, nil)
	if _, err := documents.Put(t.Context(),
		outbound.Document{Kind: "note", Name: "a"}); codeOf(err) != "upgrade_needed" {
		t.Errorf("Put=%v, want upgrade_needed", err)
	}
	if err := documents.Delete(t.Context(), "note", "a", outbound.AnyRevision); codeOf(err) != "upgrade_needed" {
		t.Errorf("Delete=%v, want upgrade_needed", err)
	}
	if err := documents.Fence(t.Context()); err != nil {
		t.Errorf("Fence=%v", err)
	}
}

func TestFenceOutlastsALeaderChange(t *testing.T) {
	s, view, node := service(t)
	next := view.State().Clone()
	if err := next.SetFormatLevel(cluster.Documents.Level()); err != nil {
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
