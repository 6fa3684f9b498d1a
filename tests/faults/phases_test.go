package faults

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// phase is a part of a node's life in which faults are injected.
type phase struct {
	name    string
	fixture *fixture
	setUp   []step // without faults
	steps   []step
	// from and until, if set, are parts of the names of files. The first calls on them begin and end the phase.
	from, until string
	// only, if set, is part of the names of all files that get faults.
	only string
	// records includes the node's records. Other phases only coincide with the background work that saves them.
	records bool
}

// rewrittenFile separates the flush from the compaction, both of which POST /cluster/flush requests.
const rewrittenFile = ".duckdb.new"

var recordKinds = regexp.MustCompile(`\.json|^(data|follower)$`)

var (
	started = []step{(*rig).start}

	writePhase = phase{
		name: "write", fixture: singleNode, records: true,
		setUp: started, steps: []step{write(newBatch), (*rig).saveDashboard},
	}
	// The write makes sure that the truncation of the log, which follows the flush, is on disk.
	flushPhase = phase{
		name: "flush", fixture: singleNode, setUp: started, steps: []step{(*rig).flush, write(newBatch)},
		until: rewrittenFile,
	}

	phases = []phase{
		{
			name: "snapshot", fixture: laggingCluster, from: "snapshot",
			steps: []step{(*rig).start, retry((*rig).checkReplicas)},
		},
		{name: "start", fixture: singleNode, records: true, steps: []step{(*rig).start, retry((*rig).read)}},
		{name: "restore", fixture: backupOnly, records: true, steps: []step{(*rig).restore}},
		{
			name: "truncation", fixture: longLog, setUp: started, only: "raftlog",
			steps: []step{(*rig).truncateLog, write(newBatch)},
		},
		{name: "compaction", fixture: twoRuns, setUp: started, steps: []step{(*rig).flush}, from: rewrittenFile},
		{name: "deletion", fixture: flushedNode, setUp: started, steps: []step{remove(deletedBatch), (*rig).flush}},
		{name: "backup", fixture: flushedNode, setUp: started, steps: []step{(*rig).backUp}},
		flushPhase,
		writePhase,
	}
)

// begin brings the rig to the start of the phase, from which on o sees all operations.
func (p phase) begin(ctx context.Context, r *rig, ignored string, o observer) error {
	if err := r.run(ctx, load(r.prepared)); err != nil {
		return err
	}
	r.hook(ignored)
	if err := r.run(ctx, p.setUp...); err != nil {
		return err
	}
	var begun, ended bool
	r.disk.observe(func(op operation, v *volume) syscall.Errno {
		begun = begun || strings.Contains(op.kind, p.from)
		ended = ended || (p.until != "" && strings.Contains(op.kind, p.until))
		if !begun || ended || !p.includes(op.kind) {
			return 0
		}
		return o(op, v)
	})
	return nil
}

func (p phase) includes(kind string) bool {
	return strings.Contains(kind, p.only) && (p.records || !recordKinds.MatchString(kind))
}

// fixture says how the directories are prepared from which points start.
type fixture struct {
	base    *fixture // nil to begin with empty directories
	nodes   int
	options []string // of nodes and commands
	steps   []step

	// A single node starts at any address, so all rigs share its state.
	once   sync.Once
	shared state
	err    error
}

var (
	// history leaves samples in each kind of file. The restart moves the Raft log from its WAL to tables.
	history = []step{
		(*rig).serveAll, retry(write(flushedBatch)), retry(write(deletedBatch)), retry((*rig).flush),
		retry(write(tableBatch)), (*rig).kill, (*rig).serveAll,
		retry(write(largeBatch)), retry(write(loggedBatch)), retry(write(tailBatch)),
	}

	singleNode  = &fixture{nodes: 1, steps: history}
	flushedNode = &fixture{nodes: 1, base: singleNode, steps: []step{(*rig).start, (*rig).saveDashboard, (*rig).flush}}
	longLog     = &fixture{nodes: 1, base: singleNode, steps: []step{(*rig).start, (*rig).lengthenLog}}
	// A stop flushes, but does not compact.
	twoRuns    = &fixture{nodes: 1, base: flushedNode, steps: []step{(*rig).start, write(lateBatch), (*rig).stop}}
	backupOnly = &fixture{nodes: 1, base: flushedNode, steps: []step{(*rig).start, (*rig).backUp, (*rig).loseNodes}}

	wholeCluster   = &fixture{nodes: 3, steps: slices.Concat(history, []step{retry((*rig).checkReplicas)})}
	laggingCluster = &fixture{nodes: 3, steps: []step{
		(*rig).serveAll, retry(write(flushedBatch)), retry((*rig).flush), (*rig).leaveFollowerBehind,
	}}
)

func (f *fixture) prepare(ctx context.Context, r *rig) (state, error) {
	if f.nodes > 1 {
		return f.build(ctx, r)
	}
	f.once.Do(func() { f.shared, f.err = f.build(ctx, r) })
	return f.shared, f.err
}

func (f *fixture) build(ctx context.Context, r *rig) (s state, err error) {
	if f.base != nil {
		if s, err = f.base.prepare(ctx, r); err != nil {
			return s, err
		}
	}
	if err := r.run(ctx, append([]step{load(s)}, f.steps...)...); err != nil {
		return s, err
	}
	return r.save(ctx)
}

func (r *rig) stop(ctx context.Context) error {
	_, err := r.first().Stop(ctx)
	return err
}

func (r *rig) loseNodes(ctx context.Context) error {
	s, err := r.save(ctx)
	if err != nil {
		return err
	}
	return r.run(ctx, load(s.onlyBackup()))
}
