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
func (i *Incremental) copyShard(ctx context.Context, to io.Writer, s outbound.BackupShard) error {
	for _, f := range s.Sealed {
		if err := i.objects.copyFile(ctx, to, sealedFileOf(f)); err != nil {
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
	for _, file := range i.pieces[s.Shard] {
		compressed.Reset()
		if err := i.objects.copyFile(ctx, &compressed, file); err != nil {
			return err
		}
		if piece, err = decoder.DecodeAll(compressed.Bytes(), piece[:0]); err != nil {
			return corrupt("%s cannot be decompressed: %v", i.objects.url(file.name), err)
		}
		hash.Write(piece)
		if _, err := to.Write(piece); err != nil {
			return err
		}
	}
	if [sha256.Size]byte(hash.Sum(nil)) != s.SHA256 {
		return corrupt("the data of shard %v fails its checksum", s.Shard)
	}
	return nil
}

// Reader returns a reader that downloads the backup while ctx lasts.
func (i *Incremental) Reader(ctx context.Context) outbound.BackupReader {
	return incrementalReader{Incremental: i, ctx: ctx}
}

type incrementalReader struct {
	*Incremental
	ctx context.Context //nolint:containedctx // outbound.BackupReader has no context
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
