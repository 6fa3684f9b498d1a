package replicas

import (
	"errors"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Either error means that the node lost the votes of its replicas: none of them may continue under its id.
var (
	// ErrLogLost means that the log is missing or cannot be opened.
	ErrLogLost = fault.New(fault.Corrupt, "log_lost", "the Raft log is lost or corrupt")
	// ErrLogUnreadable means that the log was opened, but a part of it cannot be read.
	ErrLogUnreadable = fault.New(fault.Corrupt, "log_unreadable", "the Raft log is corrupt")
)

// OpenLog opens the Raft log. used reports that the node has replicas: then an empty log is ErrLogLost, not a new one.
func OpenLog(options raftlog.Options, used bool) (*raftlog.Store, error) {
	log, err := raftlog.Open(options)
	if fault.KindOf(err) == fault.Corrupt {
		return nil, ErrLogLost.WithCause(err)
	}
	if err != nil || !used {
		return log, err
	}
	groups, err := log.Groups()
	if err == nil && len(groups) == 0 {
		err = ErrLogLost
	}
	if fault.KindOf(err) == fault.Corrupt {
		err = ErrLogLost.WithCause(err)
	}
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	return log, nil
}

// recreateLog creates the log of a Raft group whose data is still here, see Config.RecreateLogs.
func (m *Manager) recreateLog(group cluster.RaftGroup, replica uint64, founders []uint64) error {
	founding, err := multiraft.Membership(founders...)
	if err != nil {
		return err
	}
	return m.c.Log.Write([]multiraft.LogWrite{multiraft.CreateFounder(groupID(group), replica, founding)})
}
