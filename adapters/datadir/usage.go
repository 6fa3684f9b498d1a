package datadir

import (
	"io/fs"
	"os"
	"strings"
	"syscall"
)

// Parts of the data directory, by the folders in it.
const (
	partShards = "shards"
	partLog    = LogFolder
	partTemp   = "temp"
	partOther  = "other"
)

// partOf maps the folders of a data directory to its parts.
var partOf = map[string]string{shardsFolder: partShards, LogFolder: partLog, tempFolder: partTemp}

// Usage returns how much of the disk the files in each part of a data directory take. Files that vanish meanwhile do
// not count.
func Usage(directory string) map[string]int64 {
	sizes := map[string]int64{partShards: 0, partLog: 0, partTemp: 0, partOther: 0}
	// Unlike filepath.WalkDir, this follows a directory that is a symbolic link.
	_ = fs.WalkDir(os.DirFS(directory), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil //nolint:nilerr // it has vanished
		}
		info, err := d.Info()
		if err != nil {
			return nil //nolint:nilerr // it has vanished
		}
		folder, _, _ := strings.Cut(path, "/")
		part, known := partOf[folder]
		if !known {
			part = partOther
		}
		sizes[part] += allocated(info)
		return nil
	})
	return sizes
}

// allocated returns how much of the disk a file takes: the Raft log reserves space ahead, which its size does not show.
func allocated(info fs.FileInfo) int64 {
	const blockBytes = 512
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Blocks * blockBytes
	}
	return info.Size()
}
