package cluster_test

import (
	"bytes"
	"context"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/cluster/admin"
	"github.com/raftmetrics/raftmetrics/application/cluster/member"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func (n *simNode) documents() *admin.Documents {
	return admin.NewDocuments(n.admin, roundNow{n.heartbeat})
}

// TestDocumentsThroughAnyNode changes a document through one node after the other, and reads it through all.
func TestDocumentsThroughAnyNode(t *testing.T) {
	w := trio(t)
	ctx := context.Background()
	d := outbound.Document{Kind: "note", Name: "a", Content: []byte("first")}
	for _, name := range []string{control, worker1, worker2} {
		changed := w.nodes[control].documents().Changed()
		d.Content = append(bytes.Clone(d.Content), name...)
		stored, err := w.nodes[name].documents().Put(ctx, d)
		if err != nil || stored.Revision <= d.Revision {
			t.Fatalf("through %s: revision %d after %d, %v", name, stored.Revision, d.Revision, err)
		}
		<-changed
		if again, err := w.nodes[name].documents().Put(ctx, d); err != nil || again.Revision != stored.Revision {
			t.Fatalf("the same again through %s: revision %d, %v, want %d", name, again.Revision, err, stored.Revision)
		}
		for name, n := range w.nodes {
			if err := n.documents().Fence(ctx); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if got, err := n.documents().List("note"); err != nil || len(got) != 1 ||
				!bytes.Equal(got[0].Content, d.Content) {
				t.Fatalf("%s has %v, %v, want %s", name, got, err, d.Content)
			}
			if sizes, err := n.documents().Sizes("note"); err != nil || sizes[d.Name] != len(d.Content) {
				t.Fatalf("%s has the sizes %v, %v, want %d", name, sizes, err, len(d.Content))
			}
		}
		stale := outbound.Document{Kind: "note", Name: "a", Revision: d.Revision, Content: []byte("late")}
		if _, err := w.nodes[name].documents().Put(ctx, stale); fault.From(err).Code() != "document_changed" {
			t.Fatalf("an old revision was taken: %v", err)
		}
		d = stored
	}
	docs := w.nodes[worker2].documents()
	if err := docs.Delete(ctx, "note", "a", 1); fault.From(err).Code() != "document_changed" {
		t.Fatalf("an old revision was removed: %v", err)
	}
	if err := docs.Delete(ctx, "note", "a", outbound.AnyRevision); err != nil {
		t.Fatal(err)
	}
	if _, err := docs.Get("note", "a"); fault.KindOf(err) != fault.NotFound {
		t.Fatalf("still there: %v", err)
	}
	if err := docs.Delete(ctx, "note", "a", outbound.AnyRevision); fault.KindOf(err) != fault.NotFound {
		t.Fatalf("removed twice: %v", err)
	}
}

// roundNow refreshes by a round of its own, because the loop of the heartbeat does not run.
type roundNow struct{ *member.Heartbeat }

func (r roundNow) Refresh(ctx context.Context) error { return r.Round(ctx) }
