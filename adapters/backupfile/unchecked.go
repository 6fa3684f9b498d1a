package backupfile

import (
	"context"
	"io"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Unchecked returns a reader that passes damaged files on as they are, for a caller that salvages them.
func (r *Reader) Unchecked() outbound.BackupReader {
	return &Reader{from: r.from, backup: r.backup, isUnchecked: true}
}

// Unchecked is like Reader, for a caller that salvages damaged files. Each file has its recorded size, with zeros in
// place of what is missing. A store that fails is still an error.
func (i *Incremental) Unchecked(ctx context.Context) outbound.BackupReader {
	return incrementalReader{Incremental: i, ctx: ctx, isUnchecked: true}
}

// copyPadded writes exactly size bytes: what write produces until it ends or meets damage, and then zeros.
func copyPadded(to io.Writer, size int64, write func(io.Writer) error) error {
	w := &truncatingWriter{to: to, left: size}
	if err := write(w); err != nil && !isCorrupt(err) {
		return err
	}
	zeros := make([]byte, min(w.left, pieceBytes))
	for w.left > 0 {
		if _, err := w.Write(zeros); err != nil {
			return err
		}
	}
	return nil
}

// truncatingWriter discards what exceeds a size.
type truncatingWriter struct {
	to   io.Writer
	left int64
}

// Write implements io.Writer.
func (w *truncatingWriter) Write(b []byte) (int, error) {
	n, err := w.to.Write(b[:min(int64(len(b)), w.left)])
	w.left -= int64(n)
	if err != nil {
		return n, err
	}
	return len(b), nil
}
