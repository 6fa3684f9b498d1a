package config

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWatchedFiles(t *testing.T) {
	folder := t.TempDir()
	a, b := filepath.Join(folder, "a"), filepath.Join(folder, "b")
	rewrite(t, a, "1")
	rewrite(t, b, "1")
	used := ""
	w := &Files{Options: []string{"A", "B"}, Paths: []string{a, b}, Use: func(contents [][]byte) error {
		if string(contents[0]) != string(contents[1]) {
			return errors.New("they do not fit")
		}
		used = string(contents[0])
		return nil
	}}
	if err := w.load(); err != nil {
		t.Fatal(err)
	}
	f := func(wantChanged bool, wantUsed, wantErr string) {
		t.Helper()
		changed, err := w.poll()
		if changed != wantChanged || used != wantUsed || (err != nil) != (wantErr != "") ||
			err != nil && !strings.Contains(err.Error(), wantErr) {
			t.Errorf("look()=%v, %v with %q in use, want %v, %q with %q",
				changed, err, used, wantChanged, wantErr, wantUsed)
		}
	}
	f(false, "1", "")
	rewrite(t, a, "2")
	f(false, "1", "") // b may follow
	rewrite(t, b, "2")
	f(false, "1", "")
	f(true, "2", "")
	f(false, "2", "")
	rewrite(t, a, "3")
	f(false, "2", "")
	f(true, "2", "they do not fit")
	f(false, "2", "") // reported once
	if err := os.Remove(a); err != nil {
		t.Fatal(err)
	}
	f(false, "2", "")
	f(true, "2", "A: open")
	f(false, "2", "")
	rewrite(t, a, "2")
	f(false, "2", "")
	f(true, "2", "")
}

func TestEmptiedFileNeedsAReload(t *testing.T) {
	for keep, want := range map[bool]string{true: "a: b", false: "# generated\n"} {
		path, used := filepath.Join(t.TempDir(), "a"), ""
		w := &Files{Options: []string{"A"}, Paths: []string{path}, KeepEmptied: keep}
		w.Use = func(contents [][]byte) error { used = string(contents[0]); return nil }
		rewrite(t, path, "a: b")
		if err := w.load(); err != nil {
			t.Fatal(err)
		}
		rewrite(t, path, "# generated\n")
		for range 4 {
			_, _ = w.poll()
		}
		if used != want || (w.Err() != nil) != keep {
			t.Errorf("polling uses %q (%v), want %q", used, w.Err(), want)
		}
		_ = w.load()
		for range 4 {
			_, _ = w.poll()
		}
		if used != "# generated\n" || w.Err() != nil {
			t.Errorf("a reload uses %q (%v)", used, w.Err())
		}
	}
}
