package authz_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/application/authz"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestArchiveRejectsRestrictedCallers(t *testing.T) {
	a := authz.Archive{Next: struct{ inbound.Archive }{}} // A call that gets through panics.
	for _, ctx := range restricted(t) {
		_, errStatus := a.Status(ctx)
		_, errSet := a.Set(ctx, inbound.ArchiveRequest{})
		_, errVerify := a.Verify(ctx, 0)
		_, errAdopt := a.Adopt(ctx, inbound.ArchiveCommand{})
		_, errForget := a.Forget(ctx, inbound.ArchiveCommand{})
		_, errDetach := a.Detach(ctx, inbound.ArchiveCommand{})
		_, errReopen := a.Reopen(ctx, inbound.ArchiveCommand{})
		for i, err := range []error{errStatus, errSet, errVerify, errAdopt, errForget, errDetach, errReopen} {
			if fault.KindOf(err) != fault.Forbidden {
				t.Errorf("method %d: %v, want Forbidden", i, err)
			}
		}
	}
}
