package config

import (
	"cmp"
	"io"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/logging"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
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
		Stringer("retention", c.RetentionPolicy).Stringer("retention_size", c.RetentionSize).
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

// WantsWelcome reports whether a person reads the log lines that go to out, and should see a welcome text instead.
func (c Config) WantsWelcome(out io.Writer) bool {
	return c.LogFormat == LogAuto && cli.IsTerminal(out)
}

// StartLogLevel returns the level of the log lines about an ordinary start, which the welcome text replaces.
func (c Config) StartLogLevel() zerolog.Level {
	if c.Welcome {
		return zerolog.DebugLevel
	}
	return zerolog.InfoLevel
}

// NewWelcome returns the welcome text of a node that begins to start now.
func (c Config) NewWelcome(out io.Writer, version string) *cli.Welcome {
	w := &cli.Welcome{
		Out: out, Began: time.Now(), Version: version, TLS: c.TLSCertFile != "", DefaultPort: PortDefault,
		Node: "a single node", Data: "its data in " + c.DataDir,
		Token: "the one in " + cmp.Or(c.AuthTokenFile, c.TokensFile, "AUTH_TOKEN") + "; commands need it as AUTH_TOKEN",
	}
	if c.Role() != cluster.Embedded {
		w.Node = "node " + c.NodeID + ", " + c.NodeRole + " of a cluster"
	}
	if c.Storage == StorageMemory {
		w.Data = "its data in memory only"
	}
	if c.Development {
		w.Token = access.DevelopmentToken + ", for this machine only"
	}
	return w
}
