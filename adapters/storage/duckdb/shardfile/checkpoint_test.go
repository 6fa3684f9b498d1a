package shardfile

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
)

// TestCheckpointAfterAReadDuringTheCommit has a read that begins before a commit with MarkUnerased, and ends during the
// checkpoint that DuckDB makes in that commit. A round misses that moment now and then.
func TestCheckpointAfterAReadDuringTheCommit(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	instance, err := engine.Open(engine.Options{
		Directory: dir, TempDirectory: filepath.Join(dir, "temp"), TempBytesMax: 1 << 30, MemoryBytesMax: 256 << 20,
		Threads: 1,
	})
	check(err)
	t.Cleanup(instance.Close)
	connect := func() *engine.Conn {
		c, err := instance.Connect()
		check(err)
		t.Cleanup(c.Close)
		return c
	}
	writer, reader, watcher := connect(), connect(), connect()

	for round := range 10 {
		database := fmt.Sprint("file", round)
		check(Attach(ctx, writer, filepath.Join(dir, database), database, ""))
		check(writer.Exec(ctx, "CREATE TABLE "+database+".t (x DOUBLE)"))
		check(reader.Exec(ctx, "BEGIN; FROM "+database+".t"))
		var read errgroup.Group
		read.Go(func() error {
			if err := awaitRows(ctx, watcher, database+".t"); err != nil {
				return err
			}
			return reader.Exec(ctx, "COMMIT")
		})
		written := writer.Transact(ctx, func() error {
			if err := writer.Exec(ctx, "INSERT INTO "+database+".t SELECT random() FROM range(15000)"); err != nil {
				return err
			}
			return MarkUnerased(ctx, writer, database)
		})
		check(read.Wait())
		check(written)
		check(Checkpoint(ctx, writer, database))
	}
}

// awaitRows returns as soon as a table has rows, or ctx has ended.
func awaitRows(ctx context.Context, c *engine.Conn, table string) (err error) {
	for rows := 0; rows == 0 && err == nil; {
		err = c.Query(ctx, "FROM "+table+" LIMIT 1", nil, func(chunk engine.DataChunk) error {
			rows = chunk.Rows()
			return nil
		})
	}
	return err
}
