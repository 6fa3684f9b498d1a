package raftlog

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// chunkError locates the first corrupt chunk of a file.
type chunkError struct {
	path   string
	offset int64
}

func (e *chunkError) Error() string {
	return fmt.Sprintf("byte %d of %s", e.offset, filepath.Base(e.path))
}

// OpenCopy opens a disposable copy of a store, for disaster recovery. If the newest write-ahead log is corrupt, it cuts
// that file off there, and returns both the store as it was before that write and the corruption.
func OpenCopy(opts Options) (*Store, error) {
	store, damage := Open(opts)
	at, located := errors.AsType[*chunkError](damage)
	if !located || !strings.HasSuffix(at.path, logSuffix) {
		return store, damage
	}
	if err := lockedfs.Truncate(at.path, at.offset); err != nil {
		return nil, err
	}
	store, err := Open(opts)
	if err != nil {
		return nil, err
	}
	return store, damage
}
