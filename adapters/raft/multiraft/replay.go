package multiraft

import (
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// replayBytesMax bounds the entries that Replay passes in one call.
const replayBytesMax = 8 << 20

// Replay calls apply with the log's entries following the index after, in order, including those not known to be
// committed. logTime is the log time of the entry at after. It is meant for offline state machines: the entries carry
// no memberships.
func Replay(log Log, group GroupID, after uint64, logTime time.Duration, apply func([]inbound.Entry) error) error {
	stored, err := log.Load(group)
	if err != nil {
		return fmt.Errorf("load log of %s: %w", group, err)
	}
	for next := after + 1; next <= stored.Last; {
		read, err := log.Entries(group, next, stored.Last+1, replayBytesMax)
		if err != nil {
			return fmt.Errorf("read entries of %s: %w", group, err)
		}
		entries := make([]inbound.Entry, len(read))
		for i, e := range read {
			entry := &entries[i]
			entry.Index, entry.Term = e.GetIndex(), e.GetTerm()
			if e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0 {
				if entry.LogTime, entry.Commands, err = parseEnvelope(e.GetData()); err != nil {
					return fmt.Errorf("entry %d of %s: %w", entry.Index, group, err)
				}
			}
			logTime = max(logTime, entry.LogTime)
			entry.LogTime = logTime
		}
		if err := apply(entries); err != nil {
			return err
		}
		next += uint64(len(entries))
	}
	return nil
}
