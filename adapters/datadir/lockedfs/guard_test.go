package lockedfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fill creates a directory with a lock file and a file named data.
func fill(t *testing.T, directory string) {
	t.Helper()
	must(t, os.Mkdir(directory, 0o700))
	must(t, os.WriteFile(filepath.Join(directory, "LOCK"), nil, 0o600))
	must(t, os.WriteFile(filepath.Join(directory, "data"), []byte("history"), 0o600))
}

func guarded(t *testing.T) (directory string, g *Guard) {
	t.Helper()
	directory = filepath.Join(t.TempDir(), "node")
	fill(t, directory)
	lock, err := os.Open(filepath.Join(directory, "LOCK"))
	must(t, err)
	g, err = NewGuard(lock)
	must(t, err)
	t.Cleanup(func() {
		g.Release()
		must(t, lock.Close())
	})
	return directory, g
}

func closed(file *os.File, err error) error {
	if err != nil {
		return err
	}
	return file.Close()
}

func TestOnlyTheLockedDirectoryIsChanged(t *testing.T) {
	for name, change := range map[string]func(file string) error{
		"OpenFile":   func(file string) error { return closed(OpenFile(file, os.O_WRONLY|os.O_TRUNC, 0)) },
		"CreateTemp": func(file string) error { return closed(CreateTemp(filepath.Dir(file), "")) },
		"WriteFile":  func(file string) error { return WriteFile(file, nil, 0o600) },
		"Truncate":   func(file string) error { return Truncate(file, 0) },
		"Chmod":      func(file string) error { return Chmod(file, 0o400) },
		"Mkdir":      func(file string) error { return Mkdir(file+".d", 0o700) },
		"MkdirAll":   func(file string) error { return MkdirAll(file+".d", 0o700) },
		"CopyFS":     func(file string) error { return CopyFS(file+".d", os.DirFS(t.TempDir())) },
		"Link":       func(file string) error { return Link(file, file+".new") },
		"Rename":     func(file string) error { return Rename(file, filepath.Dir(file)+".data") },
		"Remove":     Remove,
		"RemoveAll":  RemoveAll,
		"Rmdir": func(file string) error {
			empty := file + ".d"
			_ = Mkdir(empty, 0o700) // If it is rejected, so must Rmdir be.
			return Rmdir(empty)
		},
		"MkdirTemp": func(file string) error {
			_, err := MkdirTemp(filepath.Dir(file), "")
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			directory, _ := guarded(t)
			file := filepath.Join(directory, "data")
			must(t, change(file))
			must(t, os.Rename(directory, directory+".covered"))
			fill(t, directory)
			if err := change(file); !errors.Is(err, ErrReplaced) {
				t.Errorf("got %v, want ErrReplaced", err)
			}
			entries, err := os.ReadDir(directory)
			must(t, err)
			if content, err := os.ReadFile(file); string(content) != "history" || len(entries) != 2 {
				t.Errorf("the other directory has %v and %q, %v; want it unchanged", entries, content, err)
			}
		})
	}
}

func TestRootStaysInTheLockedDirectory(t *testing.T) {
	directory, _ := guarded(t)
	root, err := OpenRoot(directory)
	must(t, err)
	must(t, os.Rename(directory, directory+".covered"))
	fill(t, directory)
	must(t, errors.Join(root.WriteFile("data", nil, 0o600), root.Close()))
	if content, err := os.ReadFile(filepath.Join(directory, "data")); string(content) != "history" {
		t.Errorf("the other directory has %q, %v; want it unchanged", content, err)
	}
	if _, err := OpenRoot(directory); !errors.Is(err, ErrReplaced) {
		t.Errorf("got %v, want ErrReplaced", err)
	}
}

func TestMovedDirectoryStaysRejected(t *testing.T) {
	directory, g := guarded(t)
	must(t, os.Rename(directory, directory+"2"))
	if err := MkdirAll(directory, 0o700); !errors.Is(err, ErrReplaced) || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("MkdirAll: %v, want ErrReplaced alone", err)
	}
	must(t, Check(directory+"2", filepath.Dir(directory)))
	must(t, os.Rename(directory+"2", directory))
	t.Chdir(directory)
	if err := Remove("data"); !errors.Is(err, ErrReplaced) || !errors.Is(g.Err(), ErrReplaced) {
		t.Errorf("Remove after the directory has returned: %v, want ErrReplaced", err)
	}
	g.Release()
	must(t, Remove("data"))
}

// TestFailedCheckIsNoReplacement makes the path a loop of symbolic links for a moment.
func TestFailedCheckIsNoReplacement(t *testing.T) {
	directory, g := guarded(t)
	must(t, os.Rename(directory, directory+"2"))
	must(t, os.Symlink(directory, directory))
	if err := g.Check(); err == nil || errors.Is(err, ErrReplaced) {
		t.Errorf("Check: %v, want another error", err)
	}
	must(t, os.Remove(directory))
	must(t, os.Symlink(directory+"2", directory))
	must(t, g.Check())
}
