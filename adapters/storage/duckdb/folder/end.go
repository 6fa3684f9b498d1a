package folder

import (
	"fmt"
	"os"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// A DuckDB file consists of three headers of one page each, followed by blocks.
const (
	pageBytes   = 4096
	headerBytes = 3 * pageBytes
)

// ReleaseEnd truncates a file after its blocks, whose total size in bytes is given. The file must not be written to
// during the call.
func (f Dir) ReleaseEnd(generation uint64, blocks int64) error {
	info, err := os.Stat(f.File(generation))
	if err == nil && info.Size() > headerBytes+blocks {
		err = lockedfs.Truncate(f.File(generation), headerBytes+blocks)
	}
	if err != nil {
		return fmt.Errorf("release the end of a file: %w", err)
	}
	return nil
}
