// Package engine calls one DuckDB instance through its C API.
//
// Open starts an Instance, which cannot access files outside its directory. Connect returns a Conn for one goroutine,
// which runs statements, reads their results column by column, and appends rows in bulk. Close the connections first,
// then the instance. The statements come from package duckdb; this package knows nothing about shards or samples.
package engine

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/duckdb/duckdb-go/v2/mapping"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// Options configure an instance. All but Fault are required.
type Options struct {
	// Directory contains every database file that may be attached. Nothing outside it can be read or written.
	Directory string
	// TempDirectory is for data of statements that does not fit into memory.
	TempDirectory string
	// TempBytesMax bounds the files in TempDirectory.
	TempBytesMax int64
	// MemoryBytesMax bounds the buffer pool.
	MemoryBytesMax int64
	// Threads is the number of threads that run statements.
	Threads int
	// Fault is for tests. It is called before each statement, and returns the error message that DuckDB shall report
	// instead of running it, or "". nil runs everything.
	Fault func(statement string) (message string)
}

// settings returns the statements that restrict an instance: no file outside the directory, no extension, no later
// change of the configuration. They are statements because the configuration object of an instance accepts no lists.
// disabled_filesystems is not set: with it checkpoints fail. With the low threshold a commit writes to the file itself
// instead of the log first, since every commit is followed by a checkpoint anyway. A full group of rows is compressed
// at once, not with four more, so that the next one reuses its memory.
func (o Options) settings() []string {
	return []string{
		"SET checkpoint_threshold = '1KB'",
		"SET write_buffer_row_group_count = 1",
		setMemory(o.MemoryBytesMax),
		"SET temp_directory = " + QuoteString(o.TempDirectory),
		"SET max_temp_directory_size = " + QuoteString(strconv.FormatInt(o.TempBytesMax, 10)+"B"),
		"SET autoinstall_known_extensions = false",
		"SET autoload_known_extensions = false",
		"SET allow_community_extensions = false",
		"SET allow_persistent_secrets = false",
		"SET allowed_directories = [" + QuoteString(o.Directory) + "]",
		"SET enable_external_access = false",
		// See Shrink, WithMergesMax and Connect.
		"SET allowed_configs = ['memory_limit', 'max_vacuum_tasks', 'max_streaming_buffer_size']",
		"SET lock_configuration = true",
	}
}

func setMemory(bytes int64) string {
	return "SET memory_limit = " + QuoteString(strconv.FormatInt(bytes, 10)+"B")
}

// Instance is one DuckDB with an in-memory main database, to which files are attached.
type Instance struct {
	directories    []string // in which statements create and remove files
	memoryBytesMax int64
	db             mapping.Database
	merges         mergeLimits
	fatal          atomic.Pointer[Error]
	fault          func(statement string) string
}

// Open starts an instance.
func Open(o Options) (*Instance, error) {
	var config mapping.Config
	if mapping.CreateConfig(&config) == mapping.StateError {
		mapping.DestroyConfig(&config)
		return nil, newError(mapping.ErrorTypeSettings, "no configuration object")
	}
	defer mapping.DestroyConfig(&config)
	// Without these, DuckDB starts five threads for each CPU of the host before any statement can run. Four of them are
	// for I/O, which the threads of statements do themselves without that pool.
	for name, threads := range map[string]int{"threads": o.Threads, "async_threads": 0} {
		if mapping.SetConfig(config, name, strconv.Itoa(threads)) == mapping.StateError {
			return nil, newError(mapping.ErrorTypeSettings, fmt.Sprintf("invalid number of %s: %d", name, threads))
		}
	}
	i := &Instance{
		directories:    []string{o.Directory, o.TempDirectory},
		fault:          o.Fault,
		memoryBytesMax: o.MemoryBytesMax,
	}
	var message string
	if mapping.OpenExt("", &i.db, config, &message) == mapping.StateError {
		mapping.Close(&i.db)
		return nil, fmt.Errorf("open instance: %w", newError(mapping.ErrorTypeInvalid, message))
	}
	if err := i.configure(o); err != nil {
		i.Close()
		return nil, fmt.Errorf("configure instance: %w", err)
	}
	return i, nil
}

func (i *Instance) configure(o Options) error {
	c, err := i.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	for _, statement := range o.settings() {
		if err := c.Exec(context.Background(), statement); err != nil {
			return err
		}
	}
	return c.registerClassify()
}

// shrunkBytes is the limit during Shrink. It leaves room for the statement that restores the limit.
const shrunkBytes = 2 << 20

// drainQueues needs more than shrunkBytes and cannot spill. Eviction stops once there is room, so only an allocation
// that fails drains all of DuckDB's eviction queues. Each otherwise keeps the descriptors of tens of thousands of freed
// buffers, which the memory limit does not count.
const drainQueues = "SELECT list(range) FROM range(1000000)"

// Shrink evicts blocks from the buffer pool, by lowering its limit for a moment. No statement may run meanwhile. If the
// limit cannot be raised again, that is fatal.
func (i *Instance) Shrink(ctx context.Context) {
	c, err := i.Connect()
	if err != nil {
		return // The next statement reports it.
	}
	defer c.Close()
	ctx = context.WithoutCancel(ctx)
	if c.Exec(ctx, setMemory(shrunkBytes)) == nil { // If more is in use it fails, which drains the queues too.
		_ = c.Exec(ctx, drainQueues)
	}
	if err := c.Exec(ctx, setMemory(i.memoryBytesMax)); err != nil {
		_ = i.recordFatal(newError(mapping.ErrorTypeFatal, "restore the memory limit: "+err.Error()))
	}
}

// Close stops the instance. Its connections must be closed before.
func (i *Instance) Close() { mapping.Close(&i.db) }

// Fatal returns the error that made the instance unusable, or nil.
func (i *Instance) Fatal() error {
	if e := i.fatal.Load(); e != nil {
		return e
	}
	return nil
}

// admit returns the reason why a statement must not run, or nil: the data directory was replaced, in which DuckDB
// creates and removes write-ahead logs and temporary files by path, or a test injects an error. A check that merely
// fails rejects nothing, since the statement may be the end of a transaction.
func (i *Instance) admit(statement string) error {
	if err := lockedfs.Check(i.directories...); errors.Is(err, lockedfs.ErrReplaced) {
		return err
	}
	if i.fault == nil {
		return nil
	}
	if message := i.fault(statement); message != "" {
		return i.recordFatal(newError(mapping.ErrorTypeInvalid, message))
	}
	return nil
}

// recordFatal records e if it is the first fatal error, and returns it.
func (i *Instance) recordFatal(e *Error) *Error {
	if e.IsFatal() {
		i.fatal.CompareAndSwap(nil, e)
	}
	return e
}

// QuoteString returns text as an SQL literal, for the few statements that take no parameters.
func QuoteString(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
