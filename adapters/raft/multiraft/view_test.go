package multiraft

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// TestAppliedEntriesAreCachedForFollowers checks that the only replica of a Raft group soon evicts applied entries, and
// that one with followers does not.
func TestAppliedEntriesAreCachedForFollowers(t *testing.T) {
	for _, c := range []struct {
		applied uint64
		alone   bool
		least   int // bytes in memory
		most    int
	}{{100, false, 900 << 10, 1 << 20}, {100, true, 0, aloneBytesMax}, {50, true, 500 << 10, 600 << 10}} {
		v := view{bytesMax: 1 << 20}
		for i := range uint64(100) {
			v.append([]*raftpb.Entry{{Index: new(i + 1), Term: new(uint64(1)), Data: make([]byte, 10<<10)}})
		}
		v.markApplied(c.applied, c.alone)
		if v.recentBytes < c.least || v.recentBytes > c.most {
			t.Errorf("applied up to %d, alone=%v: %d bytes in memory, want %d to %d",
				c.applied, c.alone, v.recentBytes, c.least, c.most)
		}
	}
}
