package recovery

import (
	"context"
	"errors"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// salvage is what a disaster has left of a cluster.
type salvage struct {
	sources []*source
	state   *cluster.State // the newest that any of them knows
}

// source is the data directory of a node that does not run.
type source struct {
	name    string // for display
	old     StoppedNode
	node    string // the node's id
	cluster string // its id
	logs    Logs   // nil if they cannot be read
	logErr  error

	diverged    []shard.ID
	divergedErr error
}

// add adds a directory, which must be of the same cluster as the others.
func (s *salvage) add(ctx context.Context, name string, old StoppedNode) error {
	node, err := old.NodeID()
	if err != nil {
		return err
	}
	membership, member, err := old.Membership()
	if err != nil {
		return err
	}
	if !member {
		return fault.New(fault.Invalid, "no_member", "this node was in no cluster; omit its directory")
	}
	from := &source{name: name, old: old, node: node, cluster: membership.ClusterID}
	if len(s.sources) > 0 && from.cluster != s.sources[0].cluster {
		first := s.sources[0]
		return fault.Newf(fault.Invalid, "other_cluster",
			"this is a node of cluster %s, and %s is of %s; expected directories of one cluster",
			from.cluster, first.name, first.cluster)
	}
	state, err := meta.StoredState(membership.Founding, old.State)
	if err != nil {
		return err
	}
	if s.state == nil || state.Epoch() > s.state.Epoch() {
		s.state = state
	}
	if err := s.newerMeta(ctx, old); err != nil {
		return err
	}
	from.logs, from.logErr = old.Logs()
	from.diverged, from.divergedErr = old.Diverged()
	s.sources = append(s.sources, from)
	return nil
}

// newerMeta takes the state that a member of the meta group has applied, if it is newer.
func (s *salvage) newerMeta(ctx context.Context, old StoppedNode) error {
	applied, err := old.LoadMeta(ctx)
	if err != nil || applied.Machine == nil {
		return err
	}
	state, err := meta.DecodeState(applied.Machine)
	if err == nil && state.Epoch() > s.state.Epoch() {
		s.state = state
	}
	return err
}

// replicas returns what the directories have of a shard. It reads all of their files of the shard.
func (s *salvage) replicas(ctx context.Context, id shard.ID) ([]backup.Replica, error) {
	var all []backup.Replica
	for _, from := range s.sources {
		paths, err := from.old.Paths(id)
		c := backup.Replica{Source: from.name, Diverged: slices.Contains(from.diverged, id)}
		c.Damage = errors.Join(err, from.divergedErr, from.logErr, from.readLog(id, &c))
		if len(paths) > 0 {
			from.readFile(ctx, id, paths[0], &c)
			for _, received := range paths[1:] { // such as a snapshot that was not installed, or a quarantined file
				other := backup.Replica{Source: from.name, Diverged: c.Diverged}
				from.readFile(ctx, id, received, &other)
				all = append(all, other)
			}
		}
		all = append(all, c)
	}
	return all, ctx.Err()
}

// bytes returns the size of the files that replicas reads.
func (s *salvage) bytes(id shard.ID) (total int64) {
	for _, from := range s.sources {
		paths, _ := from.old.Paths(id) // replicas reports the error
		for _, path := range paths {
			total += from.old.FileBytes(path)
		}
	}
	return total
}

// chosenBytes returns the size of the file that a shard begins with.
func (s *salvage) chosenBytes(r recovered) int64 {
	if file := r.choice.File; file != nil {
		return s.of(file.Source).old.FileBytes(file.Path)
	}
	return 0
}

func (from *source) readFile(ctx context.Context, id shard.ID, path string, c *backup.Replica) {
	file, err := from.old.ReadFile(ctx, path, from.cluster, id)
	if fault.KindOf(err) == fault.Corrupt {
		c.Damage = errors.Join(c.Damage, err)
		if path, c.Loss, err = from.old.SalvageFile(ctx, path, from.cluster, id); err == nil {
			file, err = from.old.ReadFile(ctx, path, from.cluster, id)
		}
	}
	if err != nil {
		c.Damage = errors.Join(c.Damage, err)
		return
	}
	c.Path, c.File, c.Newest = path, backup.Position{Term: file.Term, Index: file.Index}, max(c.Newest, file.Newest)
	if !c.Loss.HeadLost { // A rebuilt head has no position in the log.
		c.History = append(c.History, shard.LogPoint{Index: file.Index, Term: file.Term})
	}
}

func (from *source) readLog(id shard.ID, c *backup.Replica) error {
	if from.logs == nil {
		return nil
	}
	extent, has, err := from.logs.Extent(id)
	if err != nil || !has {
		return err
	}
	c.HasLog, c.LogStart, c.LogEnd = true, extent.Start, backup.Position{Term: extent.Term, Index: extent.Last}
	if c.History, err = from.logs.History(id); err != nil {
		return err
	}
	var decoder command.Decoder
	return from.logs.Replay(id, extent.Start, 0, func(entries []inbound.Entry) error {
		for i := range entries {
			for _, data := range entries[i].Commands {
				for _, at := range timestampsIn(data, &decoder) {
					c.Newest = max(c.Newest, metric.Timestamp(at))
				}
			}
		}
		return nil
	})
}

// timestampsIn returns the timestamps of the samples that a command writes, in the decoder's memory.
func timestampsIn(data []byte, decoder *command.Decoder) []int64 {
	h, body, err := command.DecodeHeader(data)
	if err != nil || h.Kind != command.Write {
		return nil
	}
	_, columns, err := decoder.Write(h, body)
	if err != nil {
		return nil
	}
	return columns.Timestamps
}

// of returns the source with this name.
func (s *salvage) of(name string) *source {
	return s.sources[slices.IndexFunc(s.sources, func(from *source) bool { return from.name == name })]
}

// missingNodes returns the members of the cluster whose directories are not here.
func (s *salvage) missingNodes() (names []string) {
	for _, n := range s.state.Nodes() {
		if !slices.ContainsFunc(s.sources, func(from *source) bool { return from.node == n.ID().String() }) {
			names = append(names, n.ID().String())
		}
	}
	return names
}
