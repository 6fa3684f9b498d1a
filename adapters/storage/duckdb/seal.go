package duckdb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/plan"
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

// seal replaces the runs of the next plan by new sealed files.
func (s *Store) seal(ctx context.Context, r *replica, mode plan.Mode) error {
	blocksFlush := r.sealConflicts >= sealConflictsMax
	r.flush.Lock() // A flush publishes its runs before they are durable.
	job := s.newSealJob(r, mode)
	if !blocksFlush {
		r.flush.Unlock()
	}
	err := job.write(ctx)
	if !blocksFlush {
		if err == nil && mode == plan.Background {
			wait, cancel := context.WithTimeout(ctx, sealPinWait)
			tryUntil(wait, func() bool { return !r.isPinned() })
			cancel()
		}
		r.flush.Lock()
	}
	defer r.flush.Unlock()
	defer job.unpin()
	if r.retired {
		return errClosedShard(r.id)
	}
	if err == nil {
		err = job.commit(ctx)
	}
	job.unpin()
	err = errors.Join(job.explain(ctx, err), s.folder(r.id).RemoveSealing(), s.tidy(ctx, r))
	s.releaseDescriptors(ctx, r)
	s.shrink(ctx)
	return err
}

// sealJob is one attempt to replace runs by sealed files. It implements shardfile.SealedOutput.
type sealJob struct {
	store   *Store
	replica *replica
	runs    []shardfile.Run // all of the shard, when the job began
	inputs  []shardfile.Run
	outputs []shardfile.Run
	cutoffs shardfile.Cutoffs
	format  shardfile.Format
	opened  uint64 // replica.openings

	conn          *engine.Conn
	path, catalog string // of the file that is being written
	unpins        []func()
}

// newSealJob plans a job, which may have no inputs. The caller holds the flush lock.
func (s *Store) newSealJob(r *replica, mode plan.Mode) *sealJob {
	j := &sealJob{store: s, replica: r, runs: r.runList(), format: r.fileFormat(), opened: r.openings.Load()}
	if !r.retired {
		j.inputs = plan.Next(s.stateOf(r), mode).Inputs
	}
	j.cutoffs = r.durableCutoffs()
	return j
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
	from := shardfile.Source{
		Shard: r.id, Catalog: r.catalog, Runs: j.runs, Sealed: s.lookUpSealed(r),
		Stream: func(ctx context.Context, text string, args []any, use func(engine.DataChunk) error) error {
			return s.heldSession().lookups.with(ctx, func(c *engine.Conn) error {
				return onHeads([]*replica{r}, func() error { return c.Stream(ctx, text, args, use) })
			})
		},
	}
	return s.with(ctx, forSeals, func(ctx context.Context, c *engine.Conn) (err error) {
		j.conn = c
		j.outputs, err = shardfile.Seal{
			Conn: c, Output: j, From: from, Format: j.format, Inputs: j.inputs, Cutoffs: j.cutoffs,
			WeightMax: s.options.SealBytes + s.options.SealBytes/2,
		}.Write(ctx)
		return errors.Join(err, j.detach(ctx))
	})
}

// Begin implements shardfile.SealedOutput.
func (j *sealJob) Begin(ctx context.Context) (string, error) {
	serial := j.store.serial.Add(1)
	j.path, j.catalog = j.store.folder(j.replica.id).Sealing(serial), "sealing"+strconv.FormatUint(serial, 10)
	return j.catalog, shardfile.Attach(ctx, j.conn, j.path, j.catalog, shardfile.NewFileOptions)
}

func (j *sealJob) detach(ctx context.Context) error {
	if j.catalog == "" {
		return nil
	}
	j.store.measuring.Lock()
	defer j.store.measuring.Unlock()
	return shardfile.Detach(ctx, j.conn, j.catalog)
}

// Finish implements shardfile.SealedOutput.
func (j *sealJob) Finish(ctx context.Context, check func(string) error) (file shard.SealedFile, err error) {
	if err := j.detach(ctx); err != nil {
		return file, err
	}
	if err = shardfile.Attach(ctx, j.conn, j.path, j.catalog, "READ_ONLY"); err == nil {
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
	newest := slices.MaxFunc(j.runs, func(a, b shardfile.Run) int { return cmp.Compare(a.Gen, b.Gen) }).Gen
	state := func(runs []shardfile.Run) uint64 {
		return shardfile.Fingerprint(slices.DeleteFunc(slices.Clone(runs), func(x shardfile.Run) bool {
			return x.Gen > newest || !metric.Intervals(windows).Overlaps(x.Window().Span())
		}))
	}
	r := j.replica
	return r.openings.Load() != j.opened || r.needsReopening() || state(j.runs) != state(r.runList())
}

// commit replaces the inputs by the outputs, in one transaction of the head and a checkpoint. The caller holds the
// flush lock.
func (j *sealJob) commit(ctx context.Context) error {
	s, r := j.store, j.replica
	if len(j.inputs) == 0 {
		return nil
	}
	step := func(ctx context.Context, c *engine.Conn) error {
		if j.isOutdated() { // after a failed attempt
			return nil
		}
		r.untidy.Store(true)
		return j.replaceRuns(ctx, c)
	}
	if j.isOutdated() {
		return errSealOutdated
	}
	write := fileWrite{connections: forCompactions, format: shardfile.FormatSealed, run: step}
	if err := s.writeFile(ctx, r, write); err != nil {
		return err
	}
	r.sealConflicts = 0
	r.scrub.record(shardfile.SealedFiles(j.outputs), s.options.now(), r.runList())
	return nil
}

func (j *sealJob) replaceRuns(ctx context.Context, c *engine.Conn) error {
	err := j.store.commit(ctx, c, j.replica, func() (change, error) {
		runs, err := shardfile.CommitSeal(ctx, c, j.replica.catalog, j.inputs, j.outputs)
		return change{runs: runs, effect: rearranges}, err
	})
	if err == nil {
		j.store.totals.addSeal(j.inputs, j.outputs)
	}
	return err
}

// explain returns the result of the step. A job whose inputs have changed has not failed: the next step starts over.
// The caller holds the flush lock.
func (j *sealJob) explain(ctx context.Context, err error) error {
	s, r := j.store, j.replica
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errBadSealed): // Those files are left alone until their masks or the cut-offs change.
		for _, f := range shardfile.BySealedFile(j.inputs) {
			if _, isBad := r.badFiles.get(f.File); isBad {
				v, _ := r.reviews.of(f, versionOf(j.cutoffs))
				v.HasFailed, v.HasDeleted = true, r.reviews.last(f.File).HasDeleted
				r.reviews.set(f.File, v, r.runList())
			}
		}
		return nil
	case isCorruption(err):
		return s.locateDamage(ctx, forCompactions, err, r)
	case errors.Is(err, errSealOutdated), errors.Is(err, shardfile.ErrContent) && j.isOutdated():
		r.sealConflicts++
		return nil
	}
	return fmt.Errorf("seal: %w", err)
}
