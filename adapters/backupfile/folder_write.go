package backupfile

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// pieceBytes is the size of the pieces of a head, before compression. Smaller ones would save few bytes, and each costs
// two requests.
const pieceBytes = 4 << 20

// windowBytes is small, since samples are compressed already, and the gain is in runs of zeros.
const windowBytes = 128 << 10

var errSnapshotDamaged = fault.New(fault.Corrupt, "snapshot_damaged", "the data of a shard does not match its checksum")

// folderWriter writes the backup of a run.
type folderWriter struct {
	ctx        context.Context //nolint:containedctx // outbound.BackupWriter has no context
	run        *run
	encoder    *zstd.Encoder
	piece      []byte
	compressed []byte

	heads         []headManifest
	backup        outbound.Backup // once it is finished
	uploadedBytes int64
}

var _ outbound.BackupWriter = (*folderWriter)(nil)

func newFolderWriter(ctx context.Context, r *run) (*folderWriter, error) {
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(windowBytes), zstd.WithLowerEncoderMem(true))
	if err != nil {
		return nil, fmt.Errorf("prepare the compression: %w", err)
	}
	return &folderWriter{ctx: ctx, run: r, encoder: encoder}, nil
}

// Begin implements outbound.BackupWriter. Nobody waits for it.
func (*folderWriter) Begin() error { return nil }

// Abort implements outbound.BackupWriter. Without a manifest there is no backup.
func (*folderWriter) Abort(error) {}

// WriteShard implements outbound.BackupWriter. The folder is claimed only now, so that a command that the server
// rejects as its second does not end the first.
func (w *folderWriter) WriteShard(s outbound.BackupShard, data io.Reader) error {
	if err := w.run.claim(w.ctx); err != nil {
		return err
	}
	for _, f := range s.Sealed {
		file := sealedFileOf(f)
		w.run.needed[file.name] = file
	}
	for _, f := range w.run.base.Sealed.Lacks(s.Sealed) {
		content := io.LimitReader(data, f.Bytes)
		if err := w.store(sealedFileOf(f), content); err != nil && !isTaken(err) {
			return err
		}
		if _, err := io.Copy(io.Discard, content); err != nil { // if the store had it after all
			return err
		}
	}
	return w.writeHead(s, data)
}

func (w *folderWriter) writeHead(s outbound.BackupShard, data io.Reader) error {
	head, hash := headManifest{Node: s.Node}, sha256.New()
	for left := s.Bytes; left > 0; left -= pieceBytes {
		size := int(min(left, pieceBytes))
		w.piece = slices.Grow(w.piece[:0], size)[:size]
		if _, err := io.ReadFull(data, w.piece); err != nil {
			return fmt.Errorf("read the head: %w", err)
		}
		hash.Write(w.piece)
		w.compressed = w.encoder.EncodeAll(w.piece, w.compressed[:0])
		file := fileOf(sha256.Sum256(w.compressed), int64(len(w.compressed)), pieceSuffix)
		if err := w.storePiece(file); err != nil {
			return err
		}
		head.Pieces = append(head.Pieces, sealedManifest{Bytes: file.bytes, SHA256: hex.EncodeToString(file.sha256[:])})
	}
	if [sha256.Size]byte(hash.Sum(nil)) != s.SHA256 {
		return errSnapshotDamaged
	}
	w.heads = append(w.heads, head)
	return nil
}

func (w *folderWriter) storePiece(file member) error {
	w.run.needed[file.name] = file
	if err := w.store(file, bytes.NewReader(w.compressed)); !isTaken(err) {
		return err
	}
	// No manifest names the object, so no rotation has read it.
	intact, err := w.run.objects.isIntact(w.ctx, file)
	if err != nil {
		return err
	}
	w.run.stored[file.name] = intact
	w.run.damaged[file.name] = !intact
	return w.store(file, bytes.NewReader(w.compressed))
}

// store uploads a file, unless the folder is known to have it. An object is created only with the right content.
func (w *folderWriter) store(file member, content io.Reader) error {
	r := w.run
	if r.stored[file.name] {
		return nil
	}
	if r.damaged[file.name] {
		// Read errors may have come from trouble that has passed. Older backups need the file if the upload fails.
		if intact, _ := r.objects.isIntact(w.ctx, file); intact {
			r.stored[file.name] = true
			r.reported = slices.DeleteFunc(r.reported, func(name string) bool { return name == file.name })
			return nil
		}
		if err := r.removeAsWriter(w.ctx, file.name); err != nil {
			return err
		}
	}
	err := r.objects.store.Create(w.ctx, r.objects.prefix+file.name, func(to io.Writer) error {
		if r.folder.Free != nil {
			to = &spaceCheckingWriter{to: to, free: r.folder.Free, freeBytesMin: r.folder.FreeBytesMin}
		}
		matches, err := copyChecked(to, content, file)
		if err == nil && !matches {
			return errSnapshotDamaged
		}
		return err
	})
	if err == nil {
		r.stored[file.name] = true
		w.uploadedBytes += file.bytes
	}
	return err
}

// Finish implements outbound.BackupWriter.
func (w *folderWriter) Finish(b outbound.Backup) error {
	r := w.run
	if b.ClusterID != r.folder.ClusterID || len(b.Shards) != len(w.heads) {
		return corrupt("it has %d shards of cluster %s, and %d of cluster %s are expected",
			len(b.Shards), b.ClusterID, len(w.heads), r.folder.ClusterID)
	}
	description, err := encodeManifest(b)
	if err != nil {
		return err
	}
	if err := r.confirmFiles(w.ctx); err != nil {
		return err
	}
	size, err := r.commit(w.ctx, folderManifest{Run: r.number, Backup: description, Heads: w.heads})
	w.uploadedBytes += size
	w.backup = b
	return err
}

// confirmFiles checks that the folder has all files of the backup.
func (r *run) confirmFiles(ctx context.Context) error {
	listed, err := r.objects.list(ctx, filesFolder)
	if err != nil {
		return err
	}
	for name, file := range r.needed {
		present, err := r.objects.isPresent(ctx, file, listed)
		if err != nil {
			return err
		}
		if !present {
			// If it is there with other content, the next run would rely on it again.
			return cmp.Or(r.removeAsWriter(ctx, name),
				corrupt("%s is missing or damaged; the next backup uploads it again", r.objects.url(name)))
		}
	}
	return nil
}

// commit writes the manifest, and returns its size. A run that begins later finds the manifest. One that has begun
// earlier may not, and may remove its files, so the manifest is then withdrawn.
func (r *run) commit(ctx context.Context, m folderManifest) (int64, error) {
	if err := r.claim(ctx); err != nil {
		return 0, err
	}
	size, err := r.objects.writeJSON(ctx, r.name, m)
	if err != nil {
		return 0, err
	}
	err = r.claim(ctx)
	if err != nil && fault.From(err).Code() == codeSuperseded {
		err = errors.Join(err, r.objects.remove(ctx, r.name))
	}
	return size, err
}
