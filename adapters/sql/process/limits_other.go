//go:build !linux

package process

import (
	"os"

	"github.com/raftmetrics/raftmetrics/adapters/sql/wire"
)

// limitProcess does nothing: only DuckDB's own limits hold on this system.
func limitProcess(wire.Setup) error { return nil }

// confine reports the parts of the sandbox that only Linux has as missing.
func confine() (missing []string) { return []string{"Landlock and seccomp, which only Linux has"} }

func residentBytes(int) int64 { return 0 }

func wasKilled(*os.ProcessState) bool { return false }

func executablePath() (string, error) { return os.Executable() }
