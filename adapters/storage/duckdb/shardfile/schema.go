// Package shardfile defines the DuckDB file of one shard: its tables, and the operations that write, compact and delete
// samples in them.
//
// A file holds samples in runs (Run), one per flush and time window, with hourly and minute rollups, the series catalog
// and the applied state (State). Readers get samples as Chunks (Form, Source), and choose time ranges with an Extent.
//
// All functions work on an attached file, given by its SQL database name. CreateTables initializes a new file;
// ReadState, LoadSeries, LoadNewest and LoadRuns read an existing one. WriteFlush and Compact run in the caller's
// transaction, after which the caller calls Checkpoint. Start reading at the tables below. ../DESIGN.md explains the
// format.
package shardfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/storage/duckdb/engine"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Format is the version of the tables in a shard's file.
type Format int64

const (
	// formatWithoutPages is the format of release 301cb36. Opening such a file upgrades it.
	formatWithoutPages Format = 3
	// FormatPlain has only runs AsPoints. The first write upgrades a file below FormatRecords.
	FormatPlain Format = 4
	// FormatChunks has runs AsChunks, which may lack hours. No release wrote format 5.
	FormatChunks Format = 6
	// FormatEnded has the index of ended series.
	FormatEnded Format = 7
	// FormatRecords may have chunks of records.
	FormatRecords Format = 8
	// FormatSealed is a head with a manifest of sealed files. A file gets it with its first seal.
	FormatSealed Format = 9
)

// form returns the newest form that a file may have.
func (f Format) form() Form {
	if f >= FormatChunks {
		return AsChunks
	}
	return AsPoints
}

// NewFileOptions are the options of Attach for a new file. Small blocks waste less space at the end of each column, and
// only this storage version compresses doubles in them. Every release reads it. Do not raise it without a format level:
// DuckDB's default would make a rollback fail, and a snapshot for an older node.
const NewFileOptions = "BLOCK_SIZE 65536, STORAGE_VERSION 'v1.5.0', " + groupOption

// groupOption sets the size of a row group, the unit that DuckDB skips. Each flush starts a new group, and a checkpoint
// rewrites small adjacent groups until they fill one, so with the default of 122,880 rows most flushes would be written
// several times. Files may have groups of any size.
const groupOption = "ROW_GROUP_SIZE 20480"

// repeated is the type of a column with long sequences of one value. Types name their compression where it is known,
// because DuckDB would otherwise try all of them for each block at each checkpoint.
const repeated = "BIGINT NOT NULL USING COMPRESSION rle"

// near is the type of a column whose adjacent values differ little, mostlyZero that of one with few other values.
const (
	near       = "BIGINT NOT NULL USING COMPRESSION bitpacking"
	mostlyZero = "DOUBLE NOT NULL USING COMPRESSION rle"
)

// random is the type of a column that cannot be compressed.
const random = "BIGINT NOT NULL USING COMPRESSION uncompressed"

// similar is the type of a column of long, similar strings, such as series keys. It takes half the space of DuckDB's
// own choice.
const similar = "VARCHAR NOT NULL USING COMPRESSION zstd"

const packColumns = "metric_id " + near + ", series_id " + near + ", gen " + repeated + ", since " + repeated +
	", until " + repeated + ", count " + near + ", data BLOB NOT NULL USING COMPRESSION uncompressed"

// tables are the tables of a shard's file. All numbers are BIGINT, so that parameters need no cast, which would prevent
// DuckDB from skipping blocks. gen is the memtable generation that a row was flushed with.
var tables = []struct{ name, columns string }{
	{"meta", "format BIGINT NOT NULL, cluster VARCHAR NOT NULL, shard BIGINT NOT NULL"},
	{"state", "record BLOB NOT NULL"},
	{"metrics", "id BIGINT NOT NULL, name VARCHAR NOT NULL"},
	{"series", "id BIGINT NOT NULL, metric_id BIGINT NOT NULL, key " + similar},
	{"newest", "series_id BIGINT NOT NULL, ts BIGINT NOT NULL, value DOUBLE NOT NULL, gen BIGINT NOT NULL"},
	{
		"ended",
		"series_id " + near + ", metric_id " + near + ", hash " + near + ", first_at " + near + ", last_at " + near +
			", value BIGINT NOT NULL, key " + similar,
	},
	{"ended_metrics", "metric_id BIGINT NOT NULL, series BIGINT NOT NULL, oldest BIGINT NOT NULL, " +
		"newest BIGINT NOT NULL"},
	{"points", "metric_id " + repeated + ", series_id " + repeated + ", t " + near + ", value DOUBLE NOT NULL, " +
		"gen " + repeated + ", since " + repeated + ", until " + repeated + ", unit " + repeated +
		", shift " + repeated},
	{"packs", packColumns},
	{"hours", rollupColumns},
	{"minutes", rollupColumns},
	{"runs", "gen BIGINT NOT NULL, day BIGINT NOT NULL, days BIGINT NOT NULL, rows BIGINT NOT NULL, " +
		"min_ts BIGINT NOT NULL, max_ts BIGINT NOT NULL, minutes BIGINT NOT NULL"},
	{"manifest", "record BLOB NOT NULL"},
	{"pages", "number BIGINT NOT NULL"},
	{"page_rows", "number " + repeated + ", bytes " + repeated + ", a " + random + ", b " + random + ", c " + random +
		", d " + random},
}

// Attach attaches a file under the name database. Empty options open an existing file for writing.
func Attach(ctx context.Context, c *engine.Conn, file, database, options string) error {
	if options == "" {
		options = groupOption
	}
	return c.Exec(ctx, "ATTACH "+engine.QuoteString(file)+" AS "+database+" ("+options+")")
}

// Detach detaches a file, if it is attached.
func Detach(ctx context.Context, c *engine.Conn, database string) error {
	return c.Exec(context.WithoutCancel(ctx), "DETACH DATABASE IF EXISTS "+database)
}

// Checkpoint writes all committed changes into the file itself. It is a forced one, which waits for short locks such as
// those of pragma_database_size on all files; a plain one would fail then. After a commit with an UPDATE or a change of
// the catalog, it also waits for the statements that began before that commit. New statements on the file then wait
// too, and cannot be canceled.
func Checkpoint(ctx context.Context, c *engine.Conn, database string) error {
	return c.Exec(ctx, "FORCE CHECKPOINT "+database)
}

// CreateTables fills a new file.
func CreateTables(ctx context.Context, c *engine.Conn, database, cluster string, id shard.ID, format Format) error {
	return c.Transact(ctx, func() error {
		if err := create(ctx, c, database, 0, format); err != nil {
			return err
		}
		if err := c.Query(ctx, "INSERT INTO "+database+".meta VALUES ($1, $2, $3)",
			[]any{int64(format), cluster, int64(id)}, nil); err != nil {
			return err
		}
		return writeState(ctx, c, database, State{})
	})
}

// create creates the tables that format to has and format from lacks. from is 0 for a new file.
func create(ctx context.Context, c *engine.Conn, database string, from, to Format) error {
	for _, t := range tables {
		if hasTable(from, t.name) || !hasTable(to, t.name) {
			continue
		}
		if err := c.Exec(ctx, "CREATE TABLE "+database+"."+t.name+" ("+t.columns+")"); err != nil {
			return err
		}
	}
	return nil
}

// ErrContent means that the tables of a file contradict each other.
var ErrContent = errors.New("the tables contradict each other")

// CheckIdentity returns the format of a file. It rejects one of an unknown format, or of another cluster or shard.
func CheckIdentity(ctx context.Context, c *engine.Conn, database, cluster string, id shard.ID) (Format, error) {
	format, of, number, err := identity(ctx, c, database)
	if err := cmp.Or(err, format.checkKnown(id)); err != nil {
		return 0, err
	}
	if of != cluster || number != int64(id) {
		return 0, fault.Newf(fault.Conflict, "foreign_data",
			"the file of shard %d belongs to shard %d of cluster %q; use the data directory of this cluster",
			id, number, of)
	}
	return format, nil
}

// checkKnown returns an error if this version cannot read the format of a shard's file.
func (f Format) checkKnown(id shard.ID) error {
	if f == formatWithoutPages || f == FormatPlain || (FormatChunks <= f && f <= FormatSealed) {
		return nil
	}
	return fault.Newf(fault.Conflict, "format_unknown",
		"the file of shard %d has format %d, this version reads %d, %d and %d to %d; use the version that wrote it",
		id, f, formatWithoutPages, FormatPlain, FormatChunks, FormatSealed)
}

// identity returns the format, cluster and shard of a file.
func identity(
	ctx context.Context, c *engine.Conn, database string,
) (format Format, cluster string, id int64, err error) {
	rows := 0
	err = c.Query(ctx, "SELECT format, cluster, shard FROM "+database+".meta", nil, func(chunk engine.DataChunk) error {
		rows += chunk.Rows()
		format, cluster, id = Format(chunk.Int64s(0)[0]), chunk.StringAt(1, 0), chunk.Int64s(2)[0]
		return nil
	})
	if err == nil && rows != 1 {
		err = fmt.Errorf("%d rows of identity: %w", rows, ErrContent)
	}
	return format, cluster, id, err
}

// ClusterChange describes the move of shards to a new cluster.
type ClusterChange struct {
	From, To string // the IDs of the clusters
	// Machine returns the part of the state machine's state that the new cluster keeps. Its argument has no pages.
	Machine func(context.Context, outbound.AppliedState) ([]byte, error)
}

// ChangeCluster makes the file of a shard the first file of that shard in a new cluster. It removes the Raft
// configuration, whose replicas the new cluster does not have.
func ChangeCluster(ctx context.Context, c *engine.Conn, database string, id shard.ID, change ClusterChange) error {
	format, err := CheckIdentity(ctx, c, database, change.From, id)
	if err != nil {
		return err
	}
	if err := Upgrade(ctx, c, database, format, FormatPlain); err != nil {
		return err
	}
	state, err := ReadState(ctx, c, database)
	if err != nil {
		return err
	}
	retention, err := memtable.DecodeRetention(state.Retention)
	if err != nil {
		return err
	}
	if state.Machine, err = change.Machine(ctx, state.AppliedState); err != nil {
		return err
	}
	state.Membership, state.Retention = nil, retention.OfNewCluster().Encode()
	err = c.Transact(ctx, func() error {
		if err := c.Query(ctx, "UPDATE "+database+".meta SET cluster = $1", []any{change.To}, nil); err != nil {
			return err
		}
		return writeState(ctx, c, database, state)
	})
	if err != nil {
		return fmt.Errorf("change the cluster: %w", err)
	}
	return Checkpoint(context.WithoutCancel(ctx), c, database)
}

// Upgrade converts a file to a later format, in one transaction and a checkpoint. It only adds tables; samples stay as
// they are until they are compacted.
func Upgrade(ctx context.Context, c *engine.Conn, database string, from, to Format) error {
	if from >= to {
		return nil
	}
	err := c.Transact(ctx, func() error {
		if err := create(ctx, c, database, from, to); err != nil {
			return err
		}
		return c.Query(ctx, "UPDATE "+database+".meta SET format = $1", []any{int64(to)}, nil)
	})
	if err != nil {
		return fmt.Errorf("upgrade to format %d: %w", to, err)
	}
	return Checkpoint(context.WithoutCancel(ctx), c, database)
}

// addedIn maps tables to the format that introduced them.
var addedIn = map[string]Format{
	"pages": FormatPlain, "page_rows": FormatPlain, "packs": FormatChunks, "ended": FormatEnded,
	"ended_metrics": FormatEnded, "manifest": FormatSealed,
}

// hasTable reports whether files of a format have a table.
func hasTable(format Format, table string) bool {
	return format >= max(formatWithoutPages, addedIn[table])
}

// writeState replaces the state record.
func writeState(ctx context.Context, c *engine.Conn, database string, r State) error {
	if err := c.Exec(ctx, "DELETE FROM "+database+".state"); err != nil {
		return fmt.Errorf("clear state: %w", err)
	}
	if err := c.Query(ctx, "INSERT INTO "+database+".state VALUES ($1)", []any{r.encode()}, nil); err != nil {
		return fmt.Errorf("write state: %w", err)
	}
	return nil
}

// ReadState returns the state record of the last flush.
func ReadState(ctx context.Context, c *engine.Conn, database string) (State, error) {
	var records []string
	err := c.Query(ctx, "SELECT record FROM "+database+".state", nil, func(chunk engine.DataChunk) error {
		for row := range chunk.Rows() {
			records = append(records, chunk.StringAt(0, row))
		}
		return nil
	})
	if err != nil {
		return State{}, fmt.Errorf("read state: %w", err)
	}
	if len(records) != 1 {
		return State{}, fmt.Errorf("%d state records: %w", len(records), ErrState)
	}
	return decodeState([]byte(records[0]))
}

// rowCounts are the numbers of rows that a flush needs.
type rowCounts struct{ series, metrics, newest int }

func countRows(ctx context.Context, c *engine.Conn, database string) (rowCounts, error) {
	var n rowCounts
	for _, t := range []struct {
		name string
		rows *int
	}{{"series", &n.series}, {"metrics", &n.metrics}, {"newest", &n.newest}} {
		err := c.Query(ctx, "SELECT count(*) FROM "+database+"."+t.name, nil, func(chunk engine.DataChunk) error {
			*t.rows = int(chunk.Int64s(0)[0])
			return nil
		})
		if err != nil {
			return rowCounts{}, fmt.Errorf("count %s: %w", t.name, err)
		}
	}
	return n, nil
}

// appendRows appends count rows in batches. fill sets the first rows of b to the table's new rows from first on.
func appendRows(
	ctx context.Context, c *engine.Conn, database, table string, count int, fill func(b engine.Batch, first, rows int),
) error {
	if count == 0 {
		return nil
	}
	a, err := c.Appender(database, table)
	if err != nil {
		return err
	}
	for first := 0; first < count && err == nil; {
		rows := min(count-first, engine.RowsMax())
		fill(a.Batch(), first, rows)
		err = a.Append(ctx, rows)
		first += rows
	}
	if e := a.Close(ctx, err == nil); err == nil {
		err = e
	}
	return err
}
