package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// ExplainOwner adds the remedy to an error whose cause is a file in the data directory that does not belong to the user
// with this ID. It returns other errors unchanged.
func ExplainOwner(err error, directory string, user int) error {
	failed, hasPath := errors.AsType[*fs.PathError](err)
	directory, errAbs := filepath.Abs(directory)
	if !hasPath || errAbs != nil || !errors.Is(failed, fs.ErrPermission) {
		return err
	}
	// The file may be missing or out of reach, because of a directory above it.
	for path := failed.Path; strings.HasPrefix(path+"/", directory+"/") && path != "/"; path = filepath.Dir(path) {
		var stat unix.Stat_t
		if unix.Stat(path, &stat) == nil && int(stat.Uid) != user {
			return fmt.Errorf("DATA_DIR has the wrong owner: %s belongs to user %d, but the node runs as user %d; "+
				"start it as the owner, or run chown -R %[3]d %[4]q: %[5]w", path, stat.Uid, user, directory+"/", err)
		}
	}
	return err
}
