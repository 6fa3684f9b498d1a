package datadir

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// shardQuarantine is in the names of what the storage has set aside: shards/<n>.quarantine-<k>, and up to release
// b49fa00 shards/<n>/quarantine-<k>. Those releases also did that to an only replica and continued with an empty one,
// so a quorum proves nothing about their quarantines.
const shardQuarantine = "quarantine-"

var _ outbound.Quarantine = (*Dir)(nil)

// Quarantined implements outbound.Quarantine.
func (d *Dir) Quarantined() ([]outbound.Quarantined, error) {
	all, err := d.quarantinedShards("")
	if err != nil {
		return nil, err
	}
	retired, err := d.Retired()
	if err != nil {
		return nil, err
	}
	for _, former := range retired {
		node := d.measure(outbound.QuarantinedUnique, quarantineFolder, filepath.Base(former.path))
		if d.sharesCluster(former) {
			shards, err := d.quarantinedShards(node.Path)
			if err != nil {
				return nil, err
			}
			all = append(all, shards...)
			node.Kind = outbound.QuarantinedNode
			node.Bytes -= Usage(former.path)[partShards]
		}
		all = append(all, node)
	}
	names, err := list(d.path)
	for _, name := range names {
		if strings.HasPrefix(name, DamagedLogFolder) {
			all = append(all, d.measure(outbound.QuarantinedLog, name))
		}
	}
	return all, err
}

// sharesCluster reports whether former is known to be of the cluster that the node belongs to, or waits for.
func (d *Dir) sharesCluster(former *Dir) bool {
	then, wasMember, errThen := former.Membership()
	now, isMember, errNow := (&Dir{path: d.path, readOnly: true}).Membership()
	return errThen == nil && errNow == nil && wasMember && (!isMember || now.ClusterID == then.ClusterID)
}

// quarantinedShards lists the shards that do not run in an incarnation's directory, which is "" for the current one.
func (d *Dir) quarantinedShards(incarnation string) (found []outbound.Quarantined, err error) {
	parent := filepath.Join(incarnation, shardsFolder)
	folders, err := shardFolders(filepath.Join(d.path, parent))
	for _, f := range folders {
		nested := slices.DeleteFunc(slices.Clone(f.files), func(name string) bool {
			return !strings.HasPrefix(name, shardQuarantine)
		})
		stopped := incarnation != "" || f.quarantined
		switch {
		case f.isDiverged(), stopped && len(nested) > 0:
			found = append(found, d.measure(outbound.QuarantinedUnique, parent, f.name))
		case stopped:
			replica := d.measure(outbound.QuarantinedReplica, parent, f.name)
			replica.Shard = f.id
			found = append(found, replica)
		default:
			for _, name := range nested {
				found = append(found, d.measure(outbound.QuarantinedUnique, parent, f.name, name))
			}
		}
	}
	return found, err
}

func (d *Dir) measure(kind outbound.QuarantineKind, path ...string) outbound.Quarantined {
	q := outbound.Quarantined{Kind: kind, Path: filepath.Join(path...)}
	for _, bytes := range Usage(filepath.Join(d.path, q.Path)) {
		q.Bytes += bytes
	}
	return q
}

// RemoveQuarantined implements outbound.Quarantine.
func (d *Dir) RemoveQuarantined(q outbound.Quarantined) error {
	path := filepath.Join(d.path, q.Path)
	if q.Kind != outbound.QuarantinedNode {
		return lockedfs.RemoveAll(path)
	}
	// A crash must not leave a log without the records that say whose it is.
	tmp := d.quarantinePath(tmpFolder)
	if err := move(path, tmp); err != nil {
		return err
	}
	return lockedfs.RemoveAll(tmp)
}

// shardFolder is the directory of a replica.
type shardFolder struct {
	id          shard.ID
	name        string
	quarantined bool
	files       []string
}

func shardFolders(parent string) (folders []shardFolder, err error) {
	names, err := list(parent)
	for _, name := range names {
		number, _, quarantined := strings.Cut(name, "."+shardQuarantine)
		id, err := strconv.ParseUint(number, 10, 16)
		if err != nil {
			continue
		}
		files, err := list(filepath.Join(parent, name))
		if err != nil {
			return nil, err
		}
		folders = append(folders, shardFolder{id: shard.ID(id), name: name, quarantined: quarantined, files: files})
	}
	return folders, err
}
