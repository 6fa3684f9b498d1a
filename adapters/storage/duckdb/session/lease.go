package session

import (
	"context"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/shardfile"
)

// Use is work with a connection. It must not call the Manager.
type Use func(context.Context, Lease) error

// Lease is a connection, which is valid until the function that has received it returns.
type Lease struct {
	*engine.Conn
	session *session
}

// Lookup calls use with a second connection, for a read outside the transaction of l.
func (l Lease) Lookup(ctx context.Context, use Use) error {
	return l.session.pools[lookups].with(ctx, func(ctx context.Context, c *engine.Conn) error {
		return use(ctx, Lease{Conn: c, session: l.session})
	})
}

// Detach detaches a file, so that it can be attached again.
func (l Lease) Detach(ctx context.Context, catalog string) error {
	l.session.measuring.Lock()
	defer l.session.measuring.Unlock()
	return shardfile.Detach(ctx, l.Conn, catalog)
}

// TryDetach is Detach, unless that would have to wait for a measurement. It reports whether it has tried.
func (l Lease) TryDetach(ctx context.Context, catalog string) (bool, error) {
	if !l.session.measuring.TryLock() {
		return false, nil
	}
	defer l.session.measuring.Unlock()
	return true, shardfile.Detach(ctx, l.Conn, catalog)
}

// Measure returns the size of an attached file, and that of its free blocks.
func (l Lease) Measure(ctx context.Context, catalog string) (bytes, free int64, err error) {
	l.session.measuring.RLock()
	defer l.session.measuring.RUnlock()
	text := "SELECT block_size, total_blocks, free_blocks FROM pragma_database_size() WHERE database_name = $1"
	err = l.Query(ctx, text, []any{catalog}, func(chunk engine.DataChunk) error {
		for row, blockBytes := range chunk.Int64s(0) {
			bytes = blockBytes * chunk.Int64s(1)[row]
			free = blockBytes * chunk.Int64s(2)[row]
		}
		return nil
	})
	if err != nil {
		return 0, 0, fmt.Errorf("measure the file: %w", err)
	}
	return bytes, free, nil
}
