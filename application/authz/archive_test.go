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
		_, errAdopt := a.Adopt(ctx)
		for i, err := range []error{errStatus, errSet, errVerify, errAdopt} {
			if fault.KindOf(err) != fault.Forbidden {
				t.Errorf("method %d: %v, want Forbidden", i, err)
			}
		}
	}
}
