package config

import (
	"io"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/logging"
)

// Values of LOG_FORMAT.
const (
	LogAuto = "auto"
	LogJSON = "json"
	LogText = "text"
)

// MarshalZerologObject adds the configuration to a log line, without secrets.
func (c Config) MarshalZerologObject(e *zerolog.Event) {
	e.Str("node_id", c.NodeID).
		Stringer("role", c.Role()).
		Strs("hosts", c.Hosts()).
		Str("listen", c.ListenAddr()).
		Str("data_dir", c.DataDir).
		Int("shards", c.Shards).
		Int("metric_spread", c.MetricSpread).
		Stringer("retention", c.RetentionPolicy).
		Stringer("query_cache_memory_limit", c.QueryCacheMemory).
		Str("storage", c.Storage).
		Stringer("duckdb_memory_limit", c.DuckDBMemory).
		Stringer("memtable_memory_limit", c.MemtableMemory).
		Int("duckdb_threads", c.DuckDBThreads).
		Str("log_level", c.LogLevel)
}

// LogWriter returns a writer of log lines to out in the format that LOG_FORMAT names.
func (c Config) LogWriter(out io.Writer) io.Writer {
	if c.LogFormat == LogText || c.LogFormat == LogAuto && cli.IsTerminal(out) {
		return logging.AsText(out)
	}
	return out
}
