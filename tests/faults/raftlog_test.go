package faults

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/raft/multiraft"
	"github.com/raftmetrics/raftmetrics/adapters/raft/raftlog"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

func (r *rig) appendEntry(ctx context.Context) error {
	return r.request(ctx, http.MethodPost, "/metrics", `{"metric_name":"filler","value":1}`)
}

// lengthenLog appends more entries than a replica retains for its peers, and than a truncation deletes one by one.
func (r *rig) lengthenLog(ctx context.Context) error {
	const entries = 140
	return r.run(ctx, slices.Repeat([]step{retry((*rig).appendEntry)}, entries)...)
}

// truncateLog flushes, and waits for the table that the Raft log writes some seconds after its truncation.
func (r *rig) truncateLog(ctx context.Context) error {
	tables := func() []string {
		paths, _ := filepath.Glob(filepath.Join(r.first().Dir, "raftlog", "*.sst"))
		return paths
	}
	before := tables()
	return r.run(ctx, (*rig).flush, retry(func(*rig, context.Context) error {
		if slices.Equal(tables(), before) {
			return errors.New("the Raft log has no new table")
		}
		return nil
	}))
}

// leaveFollowerBehind kills a node, and has the others truncate the entries that it lacks.
func (r *rig) leaveFollowerBehind(ctx context.Context) error {
	flushOthers := func(r *rig, ctx context.Context) error {
		if err := r.flush(ctx); err != nil && !strings.Contains(err.Error(), `"nodes":["`+follower+`"]`) {
			return err
		}
		return nil
	}
	r.fleet.Node(follower).Kill()
	return r.run(ctx, (*rig).lengthenLog, retry(write(lateBatch)), retry(flushOthers),
		retry((*rig).checkFollowerNeedsSnapshot), retry(write(loggedBatch)))
}

// checkFollowerNeedsSnapshot requires a shard in which neither of the other nodes has the follower's next entry on
// disk. A leader retains that entry for some seconds after its election, and after the follower's last message.
func (r *rig) checkFollowerNeedsSnapshot(ctx context.Context) error {
	if err := r.appendEntry(ctx); err != nil { // A truncation reaches the disk with the next entry.
		return err
	}
	absent := r.fleet.Node(follower)
	behind, err := readShardLogs(absent)
	if err != nil {
		return err
	}
	for _, n := range r.fleet.Others(absent) {
		logs, err := readShardLogs(n)
		if err != nil {
			return err
		}
		for group, log := range logs {
			if log.Truncated.Index <= behind[group].Last {
				delete(behind, group)
			}
		}
		if len(behind) == 0 {
			return fmt.Errorf("%s still has the entries that %s lacks", n.Name, follower)
		}
	}
	return nil
}

// readShardLogs returns what a node's Raft log has on disk for each shard. It opens a copy, since the node may run.
func readShardLogs(n *fleet.Node) (_ map[multiraft.GroupID]multiraft.LogState, err error) {
	copied, err := os.MkdirTemp("", "raftlog")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(copied)) }()
	if err := os.CopyFS(copied, os.DirFS(filepath.Join(n.Dir, "raftlog"))); err != nil {
		return nil, err
	}
	store, err := raftlog.Open(raftlog.Options{
		Dir: copied, FS: raftlog.PrivateFS(), Log: zerolog.Nop(), Fatal: func(error) {}, // Its calls then fail.
	})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	groups, err := store.Groups()
	if err != nil {
		return nil, err
	}
	delete(groups, multiraft.MetaGroup)
	logs := map[multiraft.GroupID]multiraft.LogState{}
	for group := range groups {
		if logs[group], err = store.Load(group); err != nil {
			return nil, err
		}
	}
	return logs, nil
}
