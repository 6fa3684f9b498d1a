package datadir_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/datadir"
)

func TestOnlyAWrongOwnerIsBlamed(t *testing.T) {
	directory, owner := t.TempDir(), os.Geteuid()
	f := func(path string, cause error, user int, want bool) {
		t.Helper()
		err := datadir.ExplainOwner(&fs.PathError{Op: "open", Path: path, Err: cause}, directory, user)
		if strings.Contains(err.Error(), fmt.Sprint("chown -R ", user)) != want || !errors.Is(err, cause) {
			t.Errorf("%v; want the advice: %v", err, want)
		}
	}
	f(directory, syscall.EPERM, owner+1, true)
	f(directory+"/raftlog/LOCK", syscall.EACCES, owner+1, true)
	f(directory+"/LOCK", syscall.EACCES, owner, false)
	f(directory+"/LOCK", syscall.EIO, owner+1, false)
	f(t.TempDir(), syscall.EACCES, owner+1, false)
}
