package rpc_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// TestStoppedPeerIsNoticed calls a node whose kernel accepts the bytes and whose process is stopped.
func TestStoppedPeerIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, end := newStoppedPeer(t)
		begin := time.Now()
		_, err := c.Reports(t.Context())
		if took := time.Since(begin); fault.KindOf(err) != fault.Unavailable || took > rpc.PeerSilenceMax {
			t.Errorf("after %v: %v, want unavailable within %v", took, err, rpc.PeerSilenceMax)
		}
		end()
	})
}
