package backupfile

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// tarBytesMin covers the first header of a backup, with its PAX records.
const tarBytesMin = 2048

// IsTar reports whether an object begins like a tar file.
func IsTar(ctx context.Context, store outbound.ObjectStore, name string) (bool, error) {
	content, err := store.Open(ctx, name)
	if err != nil {
		return false, err
	}
	defer func() { _ = content.Close() }() // only read
	start, err := io.ReadAll(io.LimitReader(content, tarBytesMin))
	_, invalid := tar.NewReader(bytes.NewReader(start)).Next()
	return invalid == nil, err
}

// copyShard writes the data of one of the backup's shards to to. It returns Corrupt, with the name of the file, if one
// is missing or fails its checksum.
func (r incrementalReader) copyShard(ctx context.Context, to io.Writer, s outbound.BackupShard) error {
	for _, f := range s.Sealed {
		err := r.copyPart(to, f.Bytes, func(to io.Writer) error { return r.objects.copyFile(ctx, to, sealedFileOf(f)) })
		if err != nil {
			return err
		}
	}
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(2*pieceBytes))
	if err != nil {
		return fmt.Errorf("prepare the decompression: %w", err)
	}
	defer decoder.Close()
	var compressed bytes.Buffer
	var piece []byte
	hash := sha256.New()
	for number, file := range r.pieces[s.Shard] {
		size := min(pieceBytes, max(0, s.Bytes-int64(number)*pieceBytes))
		err := r.copyPart(io.MultiWriter(hash, to), size, func(to io.Writer) (err error) {
			compressed.Reset()
			if err := r.objects.copyFile(ctx, &compressed, file); err != nil {
				return err
			}
			if piece, err = decoder.DecodeAll(compressed.Bytes(), piece[:0]); err != nil {
				return corrupt("%s cannot be decompressed: %v", r.objects.url(file.name), err)
			}
			_, err = to.Write(piece)
			return err
		})
		if err != nil {
			return err
		}
	}
	if !r.isUnchecked && [sha256.Size]byte(hash.Sum(nil)) != s.SHA256 {
		return corrupt("the data of shard %v fails its checksum", s.Shard)
	}
	return nil
}

// copyPart has write produce a sealed file or a piece of a head, which has size bytes if it is intact.
func (r incrementalReader) copyPart(to io.Writer, size int64, write func(io.Writer) error) error {
	if r.isUnchecked {
		return copyPadded(to, size, write)
	}
	return write(to)
}

// Reader returns a reader that downloads the backup while ctx lasts.
func (i *Incremental) Reader(ctx context.Context) outbound.BackupReader {
	return incrementalReader{Incremental: i, ctx: ctx}
}

type incrementalReader struct {
	*Incremental
	ctx         context.Context //nolint:containedctx // outbound.BackupReader has no context
	isUnchecked bool
}

// EachShard implements outbound.BackupReader.
func (r incrementalReader) EachShard(use func(outbound.BackupShard, io.Reader) error) error {
	for _, s := range r.backup.Shards {
		if err := r.useShard(s, use); err != nil {
			return err
		}
	}
	return nil
}

func (r incrementalReader) useShard(s outbound.BackupShard, use func(outbound.BackupShard, io.Reader) error) error {
	var download sync.WaitGroup
	defer download.Wait()
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	from, to := io.Pipe()
	defer func() { _ = from.Close() }() // It never fails.
	download.Go(func() { _ = to.CloseWithError(r.copyShard(ctx, to, s)) })
	return use(s, from)
}
