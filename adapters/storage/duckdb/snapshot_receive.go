package duckdb

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/failure"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/folder"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/adapters/storage/snapshot"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// receiver writes a snapshot's data to files in the shard's directory: the sealed files that it lacks, then the head.
type receiver struct {
	store    *Store
	replica  *replica
	manifest snapshot.Manifest
	request  snapshot.Manifest
	left     []shard.SealedFile // the first is being written; none: the head is
	missing  int64              // bytes of that sealed file
	file     *os.File           // nil after an error
	checker  *snapshot.Checker
}

func (w *receiver) folder() folder.Dir { return w.store.folder(w.replica.id) }

// begin finds the sealed files to request, and opens the first file.
func (w *receiver) begin() error {
	if sealed := w.manifest.Sealed(); len(sealed) > 0 {
		if err := w.findMissing(sealed); err != nil {
			return err
		}
	}
	w.request = w.manifest.WithSealed(w.left)
	if err := w.store.checkDiskSpace(shard.SealedBytes(w.left) + w.manifest.Bytes); err != nil {
		return err
	}
	return w.open()
}

// findMissing protects the snapshot's sealed files from removal, and then lists those that are not here or damaged.
func (w *receiver) findMissing(sealed []shard.SealedFile) error {
	r := w.replica
	writer, err := r.head.Lock()
	if err != nil {
		return err
	}
	defer writer.Unlock()
	if err := w.folder().SetIncoming(w.manifest); err != nil {
		return err
	}
	r.sealed.markUntidy()
	_ = r.sealed.tidy(w.store.closing, writer) // It frees the space of an earlier transfer from another replica.
	for _, file := range sealed {
		if _, isBad := r.sealed.bad.get(&shardfile.Sealed{SealedFile: file}); isBad || !w.folder().HasSealed(file) {
			w.left = append(w.left, file)
		}
	}
	return nil
}

// open begins the next file.
func (w *receiver) open() (err error) {
	expected := w.manifest
	if len(w.left) > 0 {
		expected = snapshot.Manifest{Bytes: w.left[0].Bytes, SHA256: w.left[0].SHA256}
		w.missing = expected.Bytes
	}
	w.file, err = lockedfs.OpenFile(w.folder().Receiving(), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, folder.FileMode)
	w.checker = snapshot.NewChecker(w.file, expected)
	return err
}

// Request implements outbound.SnapshotWriter.
func (w *receiver) Request() []byte { return w.request.Encode() }

// Write implements outbound.SnapshotWriter.
func (w *receiver) Write(b []byte) (written int, err error) {
	for len(w.left) > 0 && len(b) > 0 {
		n, err := w.checker.Write(b[:min(int64(len(b)), w.missing)])
		written, b = written+n, b[n:]
		w.missing -= int64(n)
		if err == nil && w.missing == 0 {
			err = w.keepSealed()
		}
		if err != nil {
			return written, failure.OfDisk(err)
		}
	}
	n, err := w.checker.Write(b)
	return written + n, failure.OfDisk(err)
}

// keepSealed gives a complete sealed file its name, and begins the next file.
func (w *receiver) keepSealed() error {
	if err := w.checker.Check(); err != nil {
		return err
	}
	if err := errors.Join(w.file.Sync(), w.file.Close()); err != nil {
		return err
	}
	file := &shardfile.Sealed{SealedFile: w.left[0]}
	if err := w.folder().KeepSealed(w.folder().Receiving(), file.SealedFile); err != nil {
		return err
	}
	// It may replace a damaged file that is still attached.
	w.store.sessions.ForgetSealed(
		w.store.closing,
		func(catalog string) bool { return catalog == file.Catalog(w.replica.id) },
	)
	w.left = w.left[1:]
	return w.open()
}

// Abort implements outbound.SnapshotWriter.
func (w *receiver) Abort() error {
	defer w.replica.sealed.receiving.Store(false)
	_ = w.file.Close() // Its content is discarded.
	if err := lockedfs.Remove(w.folder().Receiving()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Commit implements outbound.SnapshotWriter.
func (w *receiver) Commit(ctx context.Context) error {
	running, end, err := w.store.begin(ctx)
	if err == nil {
		defer end()
		err = w.commit(running)
	}
	if err != nil {
		_ = w.Abort() // If the file already has its final name but no marker file, the next Open removes it.
		return fmt.Errorf("receive snapshot of shard %d: %w", w.replica.id, err)
	}
	w.replica.sealed.receiving.Store(false)
	return nil
}

func (w *receiver) commit(ctx context.Context) error {
	if len(w.left) > 0 {
		return snapshot.ErrData
	}
	if err := w.checker.Check(); err != nil {
		return err
	}
	if err := errors.Join(w.file.Sync(), w.file.Close()); err != nil {
		return failure.OfDisk(err)
	}
	state, runs, err := w.replica.head.InspectCopy(ctx, w.file.Name())
	if err != nil {
		return err
	}
	if state.Index != w.manifest.Index || state.Term != w.manifest.Term {
		return failure.Corrupt(w.replica.id, fmt.Errorf("the snapshot is at %d/%d, its manifest says %d/%d: %w",
			state.Term, state.Index, w.manifest.Term, w.manifest.Index, shardfile.ErrContent))
	}
	if !slices.Equal(shardfile.SealedFiles(runs), w.manifest.Sealed()) {
		return failure.Corrupt(w.replica.id,
			fmt.Errorf("the snapshot lists other sealed files than its manifest: %w", shardfile.ErrContent))
	}
	r := w.replica
	writer, err := r.head.Lock()
	if err != nil {
		return err
	}
	defer writer.Unlock()
	return w.folder().Accept(w.manifest, writer.Generation())
}
