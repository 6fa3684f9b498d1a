package apply_test

import (
	"testing"
	"testing/synctest"

	"github.com/raftmetrics/raftmetrics/application/apply"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestSnapshotEndsTheWaitForAMark(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		machine := apply.New(apply.Options{})
		restore := func() {
			if err := machine.Restore(t.Context(), 0, outbound.AppliedState{}); err != nil {
				t.Fatal(err)
			}
		}
		restore()
		ended := make(chan error, 1)
		go func() {
			_, err := machine.DigestAt(t.Context(), 0, 7)
			ended <- err
		}()
		synctest.Wait()
		restore()
		if err := <-ended; err == nil || fault.From(err).Code() != "mark_unknown" {
			t.Errorf("DigestAt=%v, want mark_unknown", err)
		}
	})
}
