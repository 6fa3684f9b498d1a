package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// attach makes the cluster the writer of a store that has none, and otherwise a reader of its current index.
func (a *Archiver) attach(ctx context.Context, s archive.State) error {
	o, err := a.open(s.URL)
	if err != nil {
		return err
	}
	if err := o.Init(ctx); err != nil {
		return err
	}
	generation, err := o.generation(ctx)
	if err != nil {
		return err
	}
	index, published, err := o.current(ctx)
	if err != nil {
		return err
	}
	if published && index.Written > archive.DayMin {
		return a.attachReader(ctx, s, index.State)
	}
	self := a.Cluster.State().Blueprint().ClusterID
	if generation == 0 {
		generation++
		if err := o.claim(ctx, generation, self); err != nil {
			return err
		}
	}
	writer, err := o.writer(ctx, generation)
	if err != nil {
		return err
	}
	if writer != self {
		return a.attachReader(ctx, s, archive.State{Generation: generation, Written: archive.DayMin})
	}
	return a.step(ctx, s, archive.Step{Write: generation})
}

// attachReader makes another cluster's days this one's past. The shards are searched before they are closed, because
// that is final, and again afterwards.
func (a *Archiver) attachReader(ctx context.Context, s, from archive.State) error {
	if err := a.bind(ctx, s.Boundary()); err != nil {
		return err
	}
	first, err := a.Shards.First(ctx, archive.DayMin, from.Written)
	switch {
	case err != nil:
		return err
	case first < from.Written:
		return fault.Newf(fault.Conflict, "archive_overlaps",
			"%s holds another cluster's days before %s, and would hide this cluster's samples from %s on; "+
				"choose an empty directory or prefix, or delete these samples", s.URL, from.Written, first)
	case s.Closing < from.Written:
		return a.step(ctx, s, archive.Step{Closing: &from.Written})
	}
	return a.step(ctx, s, archive.Step{Attach: &from})
}

// checkWriter returns an error unless the store is the state's. A writer that finds a later generation steps down.
func (a *Archiver) checkWriter(ctx context.Context, s archive.State) error {
	o, err := a.open(s.URL)
	if err != nil {
		return err
	}
	generation, err := o.generation(ctx)
	switch {
	case err != nil:
		return err
	case generation < s.Generation:
		return o.errForeign(fmt.Sprintf(writerName+" is missing", s.Generation))
	case s.Role != archive.Writer:
		return nil
	case generation > s.Generation:
		return a.stepDown(ctx, o, s)
	}
	writer, err := o.writer(ctx, generation)
	if err == nil && writer != a.Cluster.State().Blueprint().ClusterID {
		return o.errForeign("its writer is the cluster " + writer)
	}
	return err
}

// stepDown fences the cluster, after it has pinned its versions: its last index may lack some.
func (a *Archiver) stepDown(ctx context.Context, o objects, s archive.State) error {
	if err := o.pin(ctx, s); err != nil {
		return err
	}
	return a.step(ctx, s, archive.Step{Fence: true})
}

// diverges reports whether an index of the state's generation is not from the state's past.
func diverges(index, s archive.State) bool {
	return index.Generation == s.Generation &&
		(index.Revision > s.Revision || index.Revision == s.Revision && !slices.Equal(index.Versions, s.Versions))
}

// yieldToCopy steps down if an index diverges from the current state too. Then the cluster's disks were copied or
// rolled back: two states have one id, and each would collect the other's objects. It returns an error in any case.
func (a *Archiver) yieldToCopy(ctx context.Context, o objects, index archive.State) error {
	if err := a.Cluster.Fence(ctx); err != nil {
		return err
	}
	if s := a.state(); s.URL == a.url && diverges(index, s) {
		return cmp.Or(a.stepDown(ctx, o, s), error(archive.ErrReadOnly))
	}
	return archive.ErrChanged
}

// commit takes a step that only the writer may take. After a fence the state rejects it.
func (a *Archiver) commit(ctx context.Context, s archive.State, step archive.Step) error {
	if err := a.checkWriter(ctx, s); err != nil {
		return err
	}
	return a.step(ctx, s, step)
}
