package config

import (
	"math"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// idleFiles are open on an idle node, besides one for each shard.
	idleFiles = 64
	// connectionsMin must fit in the limit of open files.
	connectionsMin = 16
)

// connectionsMax returns how many client connections fit in a limit of open files. They get half of what an idle node
// leaves: connections to other nodes, new log and shard files, and SQL statements need the other half. If the Raft log
// cannot open a file, the node ends.
func connectionsMax(files uint64, shards int) (int, error) {
	own := uint64(idleFiles + shards)
	if least := own + 2*connectionsMin; files < least {
		return 0, fault.Newf(fault.Invalid, "open_files_limit",
			"this process may open %d files, and needs at least %d with SHARDS=%d; raise the limit: "+
				"ulimit -n in a shell, LimitNOFILE= in a unit of systemd, --ulimit nofile= of a container",
			files, least, shards)
	}
	return int(min((files-own)/2, httpapi.ConnectionsMaxDefault)), nil
}

// ConnectionsMax returns how many client connections fit in this process' limit of open files. It logs a warning if
// they are fewer than usual.
func (c Config) ConnectionsMax(logger zerolog.Logger) (int, error) {
	files, err := system.OpenFilesMax()
	if err != nil {
		return 0, err
	}
	connections, err := connectionsMax(files, c.Shards)
	if err == nil && connections < httpapi.ConnectionsMaxDefault {
		logger.Warn().Uint64("open_files_max", files).Int("connections_max", connections).
			Msg("few connections of clients fit in the files that this process may open; " +
				"idle ones are closed for new ones")
	}
	return connections, err
}

// CacheFilesMax returns how many files the query cache may keep open: a quarter of what connections leave.
func (c Config) CacheFilesMax() (int, error) {
	files, err := system.OpenFilesMax()
	return max(1, (int(min(files, math.MaxInt32))-idleFiles-c.Shards)/8), err
}
