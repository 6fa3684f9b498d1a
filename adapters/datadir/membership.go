package datadir

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// FormatVersion versions the layout of the data directory and of every record in it.
const FormatVersion = 1

// Identity identifies one incarnation of a node.
type Identity struct {
	Format      int    `json:"format"`
	NodeID      string `json:"node_id"`
	Incarnation uint64 `json:"incarnation"` // random, nonzero, new for each empty directory
	StorageKind string `json:"storage"`
}

type membershipRecord struct {
	Format     int             `json:"format"`
	ClusterID  string          `json:"cluster_id"`
	Key        []byte          `json:"key"`
	Address    string          `json:"address"`
	Listen     string          `json:"listen,omitempty"`
	Founding   json.RawMessage `json:"founding"`
	LogCreated bool            `json:"log_created"`
	Recovered  bool            `json:"recovered,omitempty"`
}

type metaRecord struct {
	Format      int             `json:"format"`
	Index       uint64          `json:"index"`
	Term        uint64          `json:"term"`
	LogTimeNano int64           `json:"log_time_ns"`
	Membership  []byte          `json:"raft_membership,omitempty"`
	State       json.RawMessage `json:"state"`
}

// Identify returns the stored identity, or stores a new one with the given incarnation. It returns Invalid if the
// directory belongs to another node, uses another storage kind or contains files of another program.
func (d *Dir) Identify(nodeID, storageKind string, incarnation uint64) (Identity, error) {
	var stored Identity
	found, err := d.load(identityFile, &stored)
	if err != nil {
		return Identity{}, err
	}
	if !found {
		if err := d.rejectForeignContent(); err != nil {
			return Identity{}, err
		}
		stored = Identity{Format: FormatVersion, NodeID: nodeID, Incarnation: incarnation, StorageKind: storageKind}
		return stored, d.publish(identityFile, stored)
	}
	switch {
	case stored.Incarnation == 0 || stored.NodeID == "":
		return Identity{}, corrupt(identityFile, errors.New("a required field is missing"))
	case stored.NodeID != nodeID:
		return Identity{}, fault.Newf(fault.Invalid, "data_dir_mismatch",
			"NODE_ID: is %s, but DATA_DIR was made with %s, and a node can change neither its name nor its cluster; "+
				"to join another node's cluster, start with an empty DATA_DIR (to keep this one's samples, see "+
				"docs/operations/membership.md#merging-separate-clusters); set NODE_ID=%[2]s only to stay in the "+
				"present cluster, which empty nodes can join", nodeID, stored.NodeID)
	case stored.StorageKind != storageKind:
		return Identity{}, fault.Newf(fault.Invalid, "data_dir_mismatch",
			"STORAGE: is %s, but DATA_DIR was made with %s; expected %[2]s (it can't be changed later), "+
				"or another DATA_DIR that is empty", storageKind, stored.StorageKind)
	}
	return stored, nil
}

// Membership returns the stored membership and whether there is one.
func (d *Dir) Membership() (outbound.Membership, bool, error) {
	var r membershipRecord
	found, err := d.load(membershipFile, &r)
	if err == nil && found && (r.ClusterID == "" || len(r.Key) == 0 || len(r.Founding) == 0) {
		err = corrupt(membershipFile, errors.New("a required field is missing"))
	}
	return outbound.Membership{
		ClusterID: r.ClusterID, Key: r.Key, Address: r.Address, Listen: r.Listen, Founding: r.Founding,
		LogCreated: r.LogCreated, Recovered: r.Recovered,
	}, found, err
}

// SaveMembership durably stores the membership.
func (d *Dir) SaveMembership(m outbound.Membership) error {
	return d.publish(membershipFile, membershipRecord{
		Format: FormatVersion, ClusterID: m.ClusterID, Key: m.Key, Address: m.Address, Listen: m.Listen,
		Founding: m.Founding, LogCreated: m.LogCreated, Recovered: m.Recovered,
	})
}

// SaveState implements outbound.StateStore. After a restart the node uses this state to find its peers.
func (d *Dir) SaveState(encoded []byte) error { return d.publish(stateFile, json.RawMessage(encoded)) }

// State returns the latest stored cluster state, or nil if there is none.
func (d *Dir) State() ([]byte, error) {
	return d.read(stateFile)
}

// SaveMeta implements outbound.StateStore.
func (d *Dir) SaveMeta(_ context.Context, s outbound.AppliedState) error {
	return d.publish(metaFile, metaRecord{
		Format: FormatVersion, Index: s.Index, Term: s.Term, LogTimeNano: int64(s.LogTime),
		Membership: s.Membership, State: s.Machine,
	})
}

// LoadMeta implements outbound.StateStore.
func (d *Dir) LoadMeta(context.Context) (outbound.AppliedState, error) {
	var r metaRecord
	if found, err := d.load(metaFile, &r); err != nil || !found {
		return outbound.AppliedState{}, err
	}
	return outbound.AppliedState{
		Index: r.Index, Term: r.Term, LogTime: time.Duration(r.LogTimeNano), Membership: r.Membership, Machine: r.State,
	}, nil
}

// ForgetMeta removes the state stored by SaveMeta, after the node has left the meta group.
func (d *Dir) ForgetMeta() error {
	return d.remove(metaFile)
}

// rejectForeignContent returns an error for a directory that has files but no identity: the identity was lost, or the
// files belong to another program. What Retire leaves in place, such as backups, is accepted.
func (d *Dir) rejectForeignContent() error {
	names, err := list(d.path)
	if err != nil {
		return err
	}
	retired, err := d.Retired()
	if err != nil {
		return err
	}
	if len(retired) > 0 && !slices.Contains(names, membershipFile) && !slices.Contains(names, shardsFolder) {
		return nil
	}
	for _, name := range names {
		switch name {
		case lockFile, unfinishedFile, identityFile + newSuffix, identityFile + copySuffix + newSuffix, "lost+found":
		default:
			return fault.Newf(fault.Invalid, "data_dir_foreign",
				"DATA_DIR: %s holds %q but no %s; expected a data directory of raftmetrics, or an empty one",
				d.path, name, identityFile)
		}
	}
	return nil
}
