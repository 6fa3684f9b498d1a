package backupfile

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// prune follows a complete backup. It removes all own backups but the last keep, if that is not 0, and the files that
// have been unused for two runs. It returns the times of the backups that are left.
func (r *run) prune(ctx context.Context, keep int) (kept []time.Time, _ error) {
	found, err := r.inventoryForPruning(ctx)
	if err != nil {
		return nil, err
	}
	for i, b := range found.own {
		if keep == 0 || i >= len(found.own)-keep || b.name == r.name {
			kept = append(kept, b.at)
		} else if err := r.removeAsWriter(ctx, b.name); err != nil {
			return nil, err
		}
	}
	return kept, r.removeUnused(ctx, found, found.unnamed())
}

// pruneAfterFailure keeps runs that fail again and again from filling the store, since each has other heads. Sealed
// files stay for the next attempt, unless space is what it lacks.
func (r *run) pruneAfterFailure(ctx context.Context, failure error) error {
	if !r.claimed {
		return nil
	}
	found, err := r.inventoryForPruning(ctx)
	if err != nil {
		return err
	}
	files := found.unnamed()
	if fault.KindOf(failure) != fault.DiskFull {
		files = slices.DeleteFunc(files, member.isSealed)
	}
	return r.removeUnused(ctx, found, files)
}

// inventoryForPruning reads all manifests again, and fails unless the run may remove something.
func (r *run) inventoryForPruning(ctx context.Context) (inventory, error) {
	if err := r.claim(ctx); err != nil {
		return inventory{}, err
	}
	found, err := r.folder.takeInventory(ctx, slices.Concat(r.previous.Manifests, r.record.Manifests))
	return found, cmp.Or(err, found.unreadable)
}

// removeUnused removes those of the unnamed files that were unnamed at the start of this run and of the previous one,
// and then the old records.
func (r *run) removeUnused(ctx context.Context, found inventory, unnamed []member) error {
	var names []string
	for _, file := range unnamed {
		_, inPrevious := slices.BinarySearch(r.previous.Unnamed, file.name)
		_, inThis := slices.BinarySearch(r.record.Unnamed, file.name)
		if _, needed := r.needed[file.name]; inPrevious && inThis && !needed {
			names = append(names, file.name)
		}
	}
	// The newest listed record stays, since the search for later ones begins there.
	runs := listedRuns(found.listed)
	for _, number := range runs[:max(len(runs)-1, 0)] {
		names = append(names, runName(number))
	}
	for _, name := range names {
		if err := r.removeAsWriter(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
