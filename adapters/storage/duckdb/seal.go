package duckdb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/head"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/session"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

const (
	// sealConflictsMax is how often a seal may find its inputs changed. The next one blocks the shard's flush.
	sealConflictsMax = 2
	// sealPinWait bounds how long a finished seal waits for digests, which its commit would make start over.
	sealPinWait = time.Minute
)

// errSealOutdated means that a flush has removed samples from the inputs of a seal.
var errSealOutdated = errors.New("the runs have changed since they were read")

// seal replaces the inputs of the next step by new sealed files. Flushes go on while it writes those, unless they have
// made the last attempts start over.
func (s *Store) seal(ctx context.Context, r *replica, mode plan.Mode) error {
	w, err := r.head.Lock() // A flush publishes its runs before they are durable.
	if err != nil {
		return err
	}
	state := s.stateOf(r)
	job := &sealJob{store: s, replica: r, state: state, inputs: plan.Next(state, mode).Inputs, opened: w.Openings()}
	defer job.unpin()
	if r.sealed.conflicts >= sealConflictsMax {
		defer w.Unlock()
		return job.complete(ctx, w, job.write(ctx))
	}
	w.Unlock()
	errWrite := job.write(ctx)
	if errWrite == nil && mode == plan.Background {
		r.awaitDigests(ctx)
	}
	if w, err = r.head.Lock(); err != nil {
		return err
	}
	defer w.Unlock()
	return job.complete(ctx, w, errWrite)
}

// awaitDigests waits up to sealPinWait until no digest needs the rows of r.
func (r *replica) awaitDigests(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, sealPinWait)
	defer cancel()
	head.TryUntil(ctx, func() bool { return !r.isPinned() })
}

// sealJob is one attempt to replace runs by sealed files. It implements shardfile.SealedOutput.
type sealJob struct {
	store   *Store
	replica *replica
	state   plan.State // when the job began
	inputs  []shardfile.Run
	outputs []shardfile.Run
	opened  uint64 // head.File.Openings

	lease         session.Lease
	path, catalog string // of the file that is being written
	unpins        []func()
}

// complete commits the job unless writing has failed, and removes the files that are not needed.
func (j *sealJob) complete(ctx context.Context, w head.Writer, err error) error {
	if err == nil {
		err = j.commit(ctx, w)
	}
	j.unpin()
	err = errors.Join(j.explain(ctx, err), w.Dir().RemoveSealing(), j.replica.sealed.tidy(ctx, w))
	w.ReleaseDescriptors(ctx)
	j.store.sessions.Shrink(ctx)
	return err
}

func (j *sealJob) unpin() {
	for _, unpin := range j.unpins {
		unpin()
	}
	j.unpins = nil
}

// write writes the new files. Each read of the head is a short statement on another connection, so that neither
// flushes nor queries wait for it.
func (j *sealJob) write(ctx context.Context) error {
	s, r := j.store, j.replica
	if len(j.inputs) == 0 {
		return nil
	}
	return s.sessions.With(ctx, session.Seals, func(ctx context.Context, l session.Lease) (err error) {
		j.lease = l
		from := shardfile.Source{
			Shard: r.id, Catalog: r.head.Catalog(), Runs: j.state.Runs,
			Stream: r.head.ReaderBeside(l), Sealed: r.sealed.readerBeside(l),
		}
		j.outputs, err = shardfile.Seal{
			Conn:      l.Conn,
			Output:    j,
			From:      from,
			Format:    j.state.Head.Format,
			Inputs:    j.inputs,
			Cutoffs:   j.state.Cutoffs,
			WeightMax: j.state.FileWeightMax(),
		}.Write(ctx)
		return errors.Join(err, j.detach(ctx))
	})
}

// Begin implements shardfile.SealedOutput.
func (j *sealJob) Begin(ctx context.Context) (string, error) {
	serial := j.store.serial.Add(1)
	j.path, j.catalog = j.store.folder(j.replica.id).Sealing(serial), "sealing"+strconv.FormatUint(serial, 10)
	return j.catalog, shardfile.Attach(ctx, j.lease.Conn, j.path, j.catalog, shardfile.NewFileOptions)
}

func (j *sealJob) detach(ctx context.Context) error {
	if j.catalog == "" {
		return nil
	}
	return j.lease.Detach(ctx, j.catalog)
}

// Finish implements shardfile.SealedOutput.
func (j *sealJob) Finish(ctx context.Context, check func(string) error) (file shard.SealedFile, err error) {
	if err := j.detach(ctx); err != nil {
		return file, err
	}
	if err = shardfile.Attach(ctx, j.lease.Conn, j.path, j.catalog, "READ_ONLY"); err == nil {
		err = check(j.catalog)
	}
	if err = errors.Join(err, j.detach(ctx)); err != nil {
		// Whatever is wrong with the new file, the shard is not damaged.
		return file, fmt.Errorf("read the new sealed file back: %s", err.Error())
	}
	if file.SHA256, file.Bytes, err = sumFile(ctx, j.path); err != nil {
		return file, err
	}
	j.unpins = append(j.unpins, j.store.pin(j.replica.id, []shard.SealedFile{file}))
	return file, j.store.folder(j.replica.id).KeepSealed(j.path, file)
}

// isOutdated reports whether the inputs may have changed since the job began. Later flushes may add runs to their
// windows, but must neither remove samples from earlier runs nor move some to the head.
func (j *sealJob) isOutdated() bool {
	var windows []metric.Interval
	for span := range shardfile.ByWindow(j.inputs) {
		windows = append(windows, span)
	}
	newest := slices.MaxFunc(j.state.Runs, func(a, b shardfile.Run) int { return cmp.Compare(a.Gen, b.Gen) }).Gen
	state := func(runs []shardfile.Run) uint64 {
		return shardfile.Fingerprint(slices.DeleteFunc(slices.Clone(runs), func(x shardfile.Run) bool {
			return x.Gen > newest || !metric.Intervals(windows).Overlaps(x.Window().Span())
		}))
	}
	r := j.replica
	return r.head.Openings() != j.opened || r.head.NeedsReopening() || state(j.state.Runs) != state(r.head.Runs())
}

// commit replaces the inputs by the outputs, in one transaction of the head and a checkpoint.
func (j *sealJob) commit(ctx context.Context, w head.Writer) error {
	r := j.replica
	if len(j.inputs) == 0 {
		return nil
	}
	step := func(ctx context.Context, l session.Lease) error {
		if j.isOutdated() { // after a failed attempt
			return nil
		}
		r.sealed.markUntidy()
		return j.replaceRuns(ctx, w, l)
	}
	if j.isOutdated() {
		return errSealOutdated
	}
	write := head.Job{Pool: session.Compactions, Format: shardfile.FormatSealed, Run: step}
	if err := w.Write(ctx, write); err != nil {
		return err
	}
	r.sealed.conflicts = 0
	r.sealed.scrub.record(shardfile.SealedFiles(j.outputs), r.head.Runs())
	return nil
}

func (j *sealJob) replaceRuns(ctx context.Context, w head.Writer, l session.Lease) error {
	err := w.Commit(ctx, l, func() (head.Change, error) {
		runs, err := shardfile.CommitSeal(ctx, l.Conn, w.Catalog(), j.inputs, j.outputs)
		return head.Change{Runs: runs, Effect: head.Rearranges}, err
	})
	if err == nil {
		j.store.totals.addSeal(j.inputs, j.outputs)
	}
	return err
}

// explain returns the result of the step. A job whose inputs have changed has not failed: the next step starts over.
// The caller is the head's Writer.
func (j *sealJob) explain(ctx context.Context, err error) error {
	r := j.replica
	switch {
	case err == nil:
		return nil
	case errors.Is(err, failure.ErrBadSealed): // Those files are left alone until their masks or the cut-offs change.
		for _, f := range shardfile.BySealedFile(j.inputs) {
			if _, isBad := r.sealed.bad.get(f.File); isBad {
				remains := r.sealed.reviews.last(f.File)
				remains.HasFailed = true
				r.sealed.reviews.set(f, j.state.Cutoffs, remains)
			}
		}
		return nil
	case failure.IsCorruption(err):
		return r.head.LocateDamage(ctx, session.Compactions, err)
	case errors.Is(err, errSealOutdated), errors.Is(err, shardfile.ErrContent) && j.isOutdated():
		r.sealed.conflicts++
		return nil
	}
	return fmt.Errorf("seal: %w", err)
}
