package recovery

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Recovery makes a node of what is left of a cluster. It is not safe for concurrent use.
type Recovery struct {
	// ArchiveLost keeps the surviving shards' days, which the archive would otherwise serve if a shard is missing.
	ArchiveLost bool
	// Stores opens the archive, which is read only if the directories lack its newest days.
	Stores outbound.ObjectStores
	// Timer paces the repetition of reads that fail while a log is replayed.
	Timer outbound.Timer

	from    salvage
	plan    []recovered
	skipped []skippedWrite // by Fill
}

// Progress shows how far the work is.
type Progress interface {
	// Step names the present step.
	Step(format string, args ...any)
	// Expect sets how many bytes there are, if total is not 0.
	Expect(total int64)
	// Count counts bytes that are done.
	Count(bytes int64)
}

// recovered is how a shard is put together.
type recovered struct {
	shard    shard.ID
	replicas []backup.Replica
	choice   backup.Choice
	found    bool
}

func (r recovered) isIncomplete() bool { return !r.found || !r.choice.Loss().IsZero() }

// Add adds the data directory of a node. Each needs a unique display name. The directories must be of one cluster.
func (r *Recovery) Add(ctx context.Context, name string, old StoppedNode) error {
	return r.from.add(ctx, name, old)
}

// State returns the newest state of the cluster that any of the directories has.
func (r *Recovery) State() *cluster.State { return r.from.state }

// Survey reads all replicas of all shards and chooses among them.
func (r *Recovery) Survey(ctx context.Context, p Progress) error {
	ids := r.from.state.Blueprint().Shards.All()
	r.plan = make([]recovered, len(ids))
	sizes, total := make([]int64, len(ids)), int64(0)
	for i, id := range ids {
		sizes[i] = r.from.bytes(id)
		total += sizes[i]
	}
	p.Expect(total)
	for i, id := range ids {
		p.Step("reading shard %v of %d", id, len(ids))
		replicas, err := r.from.replicas(ctx, id)
		if err != nil {
			return err
		}
		r.plan[i] = recovered{shard: id, replicas: replicas}
		r.plan[i].choice, r.plan[i].found = backup.Choose(replicas)
		p.Count(sizes[i])
	}
	return nil
}

// Show prints what Survey has chosen and what may be missing, and returns the shards without a whole replica.
func (r *Recovery) Show(out io.Writer) (missing []string, err error) {
	missing, err = showPlan(out, &r.from, r.plan)
	if err == nil && len(missing) > 0 {
		_, err = io.WriteString(out, backup.DescribeArchiveAfterLoss(r.from.state.Archive(), r.ArchiveLost))
	}
	return missing, err
}

// Fill rebuilds the shards as Survey has chosen. Those without a replica stay empty.
func (r *Recovery) Fill(ctx context.Context, to Builder, p Progress) error {
	b, total := rebuilding{to: to, timer: r.Timer, boundary: archive.Unbounded()}, int64(0)
	for _, one := range r.plan {
		total += r.from.chosenBytes(one)
	}
	p.Expect(total)
	for _, one := range r.plan {
		if !one.found {
			continue
		}
		p.Step("recovering shard %v of %d", one.shard, len(r.plan))
		if err := b.rebuild(ctx, &r.from, one); err != nil {
			return fmt.Errorf("recover shard %v: %w", one.shard, err)
		}
		p.Count(r.from.chosenBytes(one))
	}
	r.skipped = b.skipped
	state := r.from.state.Archive().Reconciled(b.boundary)
	if state.Enabled() {
		if slices.ContainsFunc(r.plan, recovered.isIncomplete) {
			state = backup.ArchiveAfterLoss(state, r.ArchiveLost)
		}
		var err error
		if state, err = catchUp(ctx, r.Stores, state, b.boundary); err != nil {
			return err
		}
	}
	if state.Used() {
		if err := to.InheritArchive(state); err != nil {
			return err
		}
	}
	return to.Finish(ctx)
}
