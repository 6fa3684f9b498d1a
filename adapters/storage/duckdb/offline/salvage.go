package offline

import (
	"context"
	"errors"
	"path/filepath"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

// Salvage copies the intact blocks of a head that Read rejects into a new one in Options.Scratch, which lists the
// intact sealed files. If nothing of the head can be read, the new one has only those. It returns the path of the new
// head, and what it lacks. It changes no other file.
func (f *Files) Salvage(ctx context.Context, path, cluster string, id shard.ID) (string, shard.Loss, error) {
	sealed := f.sealedBeside(path, id)
	salvaged, loss, err := f.salvageHead(ctx, path, cluster, id, sealed)
	if fault.KindOf(err) == fault.Corrupt && sealed.folder.HasManifestCopy() {
		if err := f.restart(); err != nil { //nolint:contextcheck // DuckDB outlives the call
			return "", loss, err
		}
		salvaged = f.salvagedPath(path)
		err = f.with(ctx, salvaged, shardfile.NewFileOptions, func(to string) (err error) {
			loss, err = shardfile.Rebuild(ctx, f.conn, to, cluster, id, sealed)
			return err
		})
	}
	return salvaged, loss, err
}

func (f *Files) salvagedPath(original string) string {
	path := filepath.Join(f.options.Scratch, "salvaged"+strconv.Itoa(len(f.originals)))
	f.originals[path] = original
	return path
}

func (f *Files) salvageHead(
	ctx context.Context, path, cluster string, id shard.ID, sealed *sealedBeside,
) (_ string, loss shard.Loss, err error) {
	readable, done, err := f.withoutLog(path)
	if err != nil {
		return "", loss, err
	}
	salvaged := f.salvagedPath(path)
	err = f.with(ctx, readable, "READ_ONLY", func(from string) error {
		return f.with(ctx, salvaged, shardfile.NewFileOptions, func(to string) (err error) {
			loss, err = shardfile.Salvage(ctx, f.conn, from, to, cluster, id, sealed)
			return err
		})
	})
	return salvaged, loss, errors.Join(err, done())
}
