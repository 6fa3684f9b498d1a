package admin_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/application/cluster/admin"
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
