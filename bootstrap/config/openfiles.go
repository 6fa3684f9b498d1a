package config

import (
	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi"
	"github.com/raftmetrics/raftmetrics/adapters/system"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// filesAtRest are open on an idle node, besides one for each shard.
	filesAtRest = 64
	// connectionsLeast must fit in the limit of open files.
	connectionsLeast = 16
)

// connectionsMax returns how many connections of clients may be open, in a process that may open so many files. They get half of
// what is left at rest: links to other nodes, new files of the log and of shards, and statements in SQL need the other half.
// Without a file for it the log cannot go on, and the node ends.
func connectionsMax(files uint64, shards int) (int, error) {
	own := uint64(filesAtRest + shards)
	if least := own + 2*connectionsLeast; files < least {
		return 0, fault.Newf(fault.Invalid, "open_files_limit",
			"this process may open %d files, and needs at least %d with SHARDS=%d; raise the limit: ulimit -n in a shell, LimitNOFILE= in a unit of systemd, --ulimit nofile= of a container",
			files, least, shards)
	}
	return int(min((files-own)/2, httpapi.ConnectionsMaxDefault)), nil
}

// ConnectionsMax returns how many client connections fit in this process' limit of open files. It logs a warning if they
// are fewer than usual.
func (c Config) ConnectionsMax(logger zerolog.Logger) (int, error) {
	files, err := system.OpenFilesMax()
	if err != nil {
		return 0, err
	}
	connections, err := connectionsMax(files, c.Shards)
	if err == nil && connections < httpapi.ConnectionsMaxDefault {
		logger.Warn().Uint64("open_files_max", files).Int("connections_max", connections).
			Msg("few connections of clients fit in the files that this process may open; idle ones are closed for new ones")
	}
	return connections, err
}
