package rpc_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// TestStoppedPeerIsDetected calls a node whose process is stopped while its kernel still accepts bytes.
func TestStoppedPeerIsDetected(t *testing.T) {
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
