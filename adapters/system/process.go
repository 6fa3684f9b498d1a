package system

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Restart replaces this process by a new one with the same program, arguments and environment. It returns only if that
// fails.
func Restart() error {
	path, err := os.Executable()
	if err == nil {
		err = unix.Exec(path, os.Args, os.Environ())
	}
	return fmt.Errorf("restart: %w", err)
}

// OpenFilesMax returns how many files this process may open. Go has raised the soft limit to the hard one.
func OpenFilesMax() (uint64, error) {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return 0, fmt.Errorf("read the limit of open files: %w", err)
	}
	return limit.Cur, nil
}
