package backupfile

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// runRecord is what a run tells the next one. By writing it, the run becomes the folder's writer.
type runRecord struct {
	Token      string   `json:"token"`      // random; tells two runs of one number apart
	Manifests  []string `json:"manifests"`  // those that the run has found, and its own
	Unnamed    []string `json:"unnamed"`    // the files that none of them named at its start, ascending
	ReadBack   string   `json:"read_back"`  // the last file of the rotation
	Unreadable string   `json:"unreadable"` // the same, if reading it has failed
	Damaged    []string `json:"damaged"`    // the files that were damaged or missing at its start
}

// run is one attempt to add a backup to a folder.
type run struct {
	folder   Folder
	objects  folderObjects
	number   uint64
	name     string // of its manifest
	previous runRecord
	record   runRecord
	claimed  bool // the record is stored
	base     shard.Base

	stored   map[string]bool   // the files that need no upload
	damaged  map[string]bool   // the files that were found damaged or missing
	reported []string          // those of them that a manifest names
	readErr  error             // of the rotation
	needed   map[string]member // the files of this backup, as far as they are known
}

func runName(number uint64) string { return runsFolder + strconv.FormatUint(number, 10) }

// listedRuns returns the numbers of the records in a listing, ascending.
func listedRuns(listed map[string]int64) (numbers []uint64) {
	for name := range listed {
		number, err := strconv.ParseUint(strings.TrimPrefix(name, runsFolder), 10, 63)
		if err == nil && name == runName(number) {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// unlistedRunsMax bounds the search for records that a listing lacks.
const unlistedRunsMax = 1000

// lastRun returns the number of the newest record, which is at least known.
func (o folderObjects) lastRun(ctx context.Context, known uint64) (uint64, error) {
	listed, err := o.list(ctx, runsFolder)
	if err != nil {
		return 0, err
	}
	last := slices.Max(append(listedRuns(listed), known))
	for range unlistedRunsMax {
		if found, err := o.exists(ctx, runName(last+1)); err != nil || !found {
			return last, err
		}
		last++
	}
	return 0, fault.Newf(fault.Unavailable, outbound.CodeObjectStore,
		"the listing of %s lacks more than %d objects", o.url(runsFolder), unlistedRunsMax)
}

// prepareRun finds out what the folder has, and reads some of it back. It changes nothing.
func prepareRun(ctx context.Context, f Folder, at time.Time) (*run, error) {
	r := &run{
		folder: f, objects: f.objects(),
		stored: map[string]bool{}, damaged: map[string]bool{}, needed: map[string]member{},
	}
	last, err := r.objects.lastRun(ctx, 0)
	if err != nil {
		return nil, err
	}
	// Without the previous record, this run removes no file.
	if err := r.objects.readJSON(ctx, runName(last), &r.previous); err != nil && !isMissing(err) && !isCorrupt(err) {
		return nil, err
	}
	found, err := f.takeInventory(ctx, r.previous.Manifests)
	if err != nil {
		return nil, err
	}
	r.number = max(last, found.lastRun()) + 1
	// The previous run may be about to write its manifest.
	for taken := slices.Concat(found.manifests, r.previous.Manifests); slices.Contains(taken, manifestNameAt(at)); {
		at = at.Add(time.Second)
	}
	r.name = manifestNameAt(at)
	r.record = runRecord{Token: rand.Text(), Manifests: append(found.manifests, r.name)}
	if found.unreadable == nil {
		for _, file := range found.unnamed() {
			r.record.Unnamed = append(r.record.Unnamed, file.name)
		}
	}
	if err := r.findDamage(ctx, found); err != nil {
		return nil, err
	}
	return r, r.findBase(ctx, found)
}

// findBase finds the files that need no upload.
func (r *run) findBase(ctx context.Context, found inventory) error {
	r.base = shard.Base{Sealed: shard.SealedSet{}, Nodes: found.nodes}
	files := slices.Collect(maps.Values(found.named))
	for _, file := range found.unnamed() {
		if !file.isSealed() {
			continue // Heads arrive anyway, and the upload of a piece notices that it exists.
		}
		// An interrupted run has left it, or it was removed and the listing lags.
		exists, err := r.objects.exists(ctx, file.name)
		if err != nil {
			return err
		}
		if exists {
			files = append(files, file)
		}
	}
	for _, file := range files {
		if r.damaged[file.name] {
			continue
		}
		r.stored[file.name] = true
		if file.isSealed() {
			r.base.Sealed[file.sha256] = true
		}
	}
	return nil
}

const codeSuperseded = "backup_superseded"

func (r *run) errSuperseded() error {
	return fault.Newf(fault.Conflict, codeSuperseded,
		"another backup has begun to write to %s; make one at a time, or give each writer a place of its own",
		r.objects.url(""))
}

// claim makes the run the folder's writer, or checks that it still is.
func (r *run) claim(ctx context.Context) error {
	if !r.claimed {
		_, err := r.objects.writeJSON(ctx, runName(r.number), r.record)
		if isTaken(err) {
			return r.errSuperseded()
		}
		if err != nil {
			return err
		}
		r.claimed = true
	}
	// On a store without conditional writes, another run may have replaced the record.
	var record runRecord
	if err := r.objects.readJSON(ctx, runName(r.number), &record); err != nil && !isMissing(err) {
		return err
	}
	if record.Token != r.record.Token {
		return r.errSuperseded()
	}
	return r.checkLast(ctx)
}

// checkLast fails if a later run has begun.
func (r *run) checkLast(ctx context.Context) error {
	last, err := r.objects.lastRun(ctx, r.number)
	if err == nil && last != r.number {
		return r.errSuperseded()
	}
	return err
}

// removeAsWriter removes an object, unless a later run has begun, which may need it.
func (r *run) removeAsWriter(ctx context.Context, name string) error {
	if err := r.checkLast(ctx); err != nil {
		return err
	}
	return r.objects.remove(ctx, name)
}
