package offline

import (
	"context"
	"errors"
	"path/filepath"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Salvage copies the intact blocks of a file that Read rejects into a new one in Options.Scratch. It returns the path
// of that copy, and what it lacks. It does not change the file.
func (f *Files) Salvage(ctx context.Context, path, cluster string, id shard.ID) (_ string, loss shard.Loss, err error) {
	readable, done, err := f.withoutLog(path)
	if err != nil {
		return "", loss, err
	}
	salvaged := filepath.Join(f.options.Scratch, "salvaged"+strconv.Itoa(f.attached))
	err = f.with(ctx, readable, "READ_ONLY", func(from string) error {
		return f.with(ctx, salvaged, shardfile.NewFileOptions, func(to string) (err error) {
			loss, err = shardfile.Salvage(ctx, f.conn, from, to, cluster, id)
			return err
		})
	})
	return salvaged, loss, errors.Join(err, done())
}
