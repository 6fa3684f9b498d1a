package lockedfs

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// OpenFile is os.OpenFile after Check.
func OpenFile(path string, flag int, mode fs.FileMode) (*os.File, error) {
	if err := Check(path); err != nil {
		return nil, err
	}
	return os.OpenFile(path, flag, mode)
}

// OpenRoot is os.OpenRoot before Check. Changes through the root stay in the locked directory, whenever its path is
// replaced.
func OpenRoot(directory string) (*os.Root, error) {
	root, err := os.OpenRoot(directory)
	if err != nil {
		return nil, cmp.Or(Check(directory), err)
	}
	if err := Check(directory); err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return root, nil
}

// CreateTemp is os.CreateTemp after Check.
func CreateTemp(directory, pattern string) (*os.File, error) {
	if err := Check(directory); err != nil {
		return nil, err
	}
	return os.CreateTemp(directory, pattern)
}

// WriteFile is os.WriteFile after Check.
func WriteFile(path string, content []byte, mode fs.FileMode) error {
	if err := Check(path); err != nil {
		return err
	}
	return os.WriteFile(path, content, mode)
}

// Truncate is os.Truncate after Check.
func Truncate(path string, size int64) error {
	if err := Check(path); err != nil {
		return err
	}
	return os.Truncate(path, size)
}

// Chmod is os.Chmod after Check.
func Chmod(path string, mode fs.FileMode) error {
	if err := Check(path); err != nil {
		return err
	}
	return os.Chmod(path, mode)
}

// Mkdir is os.Mkdir after Check.
func Mkdir(path string, mode fs.FileMode) error {
	if err := Check(path); err != nil {
		return err
	}
	return os.Mkdir(path, mode)
}

// MkdirAll is os.MkdirAll after Check.
func MkdirAll(path string, mode fs.FileMode) error {
	if err := Check(path); err != nil {
		return err
	}
	return os.MkdirAll(path, mode)
}

// MkdirTemp is os.MkdirTemp after Check.
func MkdirTemp(directory, pattern string) (string, error) {
	if err := Check(directory); err != nil {
		return "", err
	}
	return os.MkdirTemp(directory, pattern)
}

// Link is os.Link after Check.
func Link(from, to string) error {
	if err := Check(from, to); err != nil {
		return err
	}
	return os.Link(from, to)
}

// Rename is os.Rename after Check.
func Rename(from, to string) error {
	if err := Check(from, to); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// Remove is os.Remove after Check.
func Remove(path string) error {
	if err := Check(path); err != nil {
		return err
	}
	return os.Remove(path)
}

// RemoveAll is os.RemoveAll after Check.
func RemoveAll(path string) error {
	if err := Check(path); err != nil {
		return err
	}
	return os.RemoveAll(path)
}

// Rmdir is syscall.Rmdir after Check.
func Rmdir(path string) error {
	if err := Check(path); err != nil {
		return err
	}
	return syscall.Rmdir(path)
}

// CopyFS is os.CopyFS after Check.
func CopyFS(directory string, from fs.FS) error {
	if err := Check(directory); err != nil {
		return err
	}
	return os.CopyFS(directory, from)
}

// SyncDir makes the entries of a directory durable.
func SyncDir(path string) (err error) {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	return dir.Sync()
}
