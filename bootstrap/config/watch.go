package config

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/yamlhint"
)

const (
	// pollInterval is how often files are checked for changes. A change counts once two polls saw the same content,
	// because files may be written in several steps.
	pollInterval = time.Second
	// fileBytesMax bounds the files that options name.
	fileBytesMax = 4 << 20
)

// Files are files that options name and that are reloaded when they change. Those that belong together, such as a
// certificate and its key, are loaded together.
type Files struct {
	Options []string
	Paths   []string
	// More returns the paths of further files that the first one names; nil: there are none.
	More func(content []byte) (paths []string)
	// Use receives the contents in the order of Paths and Named. If it returns an error, the previous contents stay in
	// use. The content of a named file that cannot be read is nil, so that the others can still be used.
	Use func(contents [][]byte) error
	// AtRestart means that Use only validates the contents, which take effect at the next start.
	AtRestart bool
	// KeepEmptied makes polling treat a file that has become empty as unreadable. A reload applies it.
	KeepEmptied bool
	// rejected is why the files cannot be used as they are now; nil if they can.
	rejected atomic.Pointer[error]

	named      []string          // the further files that were read last
	filled     map[string]bool   // the paths that were not empty when they were last applied
	used, seen [sha256.Size]byte // digests of the contents last applied or rejected, and last polled
}

// read returns the contents, and a digest of them or of the error.
func (w *Files) read() (contents [][]byte, digest [sha256.Size]byte, err error) {
	sum := sha256.New()
	add := func(path, option string) {
		content, readErr := readSmall(path)
		if readErr == nil && w.KeepEmptied && w.filled[path] && yamlhint.IsEmpty(content) {
			readErr = fmt.Errorf("%s: %w", path, yamlhint.ErrEmptied)
		}
		if readErr != nil {
			content, err = nil, errors.Join(err, fmt.Errorf("%s: %w", option, readErr))
		}
		part := sha256.Sum256(content)
		sum.Write(part[:])
		contents = append(contents, content)
	}
	for i, path := range w.Paths {
		add(path, w.Options[i])
	}
	if w.More != nil && err == nil {
		w.named = w.More(contents[0])
		for _, path := range w.named {
			_, _ = io.WriteString(sum, path) // never fails
			add(path, w.Options[0])
		}
	}
	if err != nil {
		_, _ = io.WriteString(sum, err.Error()) // never fails
	}
	return contents, [sha256.Size]byte(sum.Sum(nil)), err
}

// load uses the files as they are.
func (w *Files) load() error {
	w.filled = map[string]bool{}
	contents, digest, err := w.read()
	w.used, w.seen = digest, digest
	return w.apply(contents, err)
}

// apply passes the contents to Use, unless one of Paths could not be read, and records the error.
func (w *Files) apply(contents [][]byte, err error) error {
	for i, path := range slices.Concat(w.Paths, w.named)[:len(contents)] {
		w.filled[path] = contents[i] == nil || !yamlhint.IsEmpty(contents[i])
	}
	if err == nil {
		err = w.Use(contents)
	} else if len(contents) > len(w.Paths) { // Named files are only read after all of paths.
		err = errors.Join(err, w.Use(contents))
	}
	if err != nil {
		w.rejected.Store(&err)
		return err
	}
	w.rejected.Store(nil)
	return nil
}

// poll applies the files if they have changed. Each change is reported once, even if it is rejected.
func (w *Files) poll() (changed bool, err error) {
	contents, digest, err := w.read()
	settled := digest == w.seen
	w.seen = digest
	if !settled || digest == w.used {
		return false, nil
	}
	w.used = digest
	return true, w.apply(contents, err)
}

func readSmall(path string) (content []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	content, err = io.ReadAll(io.LimitReader(f, fileBytesMax+1))
	if err == nil && len(content) > fileBytesMax {
		err = fmt.Errorf("%s is longer than %v", path, ByteSize(fileBytesMax))
	}
	if err != nil {
		return content, err
	}
	return decodeText(content)
}

// Watch loads files, and again when they change and on SIGHUP. options are those whose values the files hold. Call it
// before Run.
func (r *Reloader) Watch(w *Files, options ...string) error {
	r.files = append(r.files, w)
	r.OnReload(func(Config) error { return w.load() }, options...)
	return w.load()
}

// PollFiles applies the files that have changed.
func (r *Reloader) PollFiles() {
	for _, w := range r.files {
		changed, err := w.poll()
		options := strings.Join(w.Options, " and ")
		switch {
		case err != nil:
			r.logger.Error().Err(err).Str("options", options).
				Msg("a changed file cannot be used; what it held before stays in use")
		case changed && w.AtRestart:
			r.logger.Info().Str("options", options).Msg("the next start will use a changed file")
		case changed:
			r.logger.Info().Str("options", options).Msg("a changed file is in use")
		}
	}
}

// Err returns why the files cannot be used as they are now, or nil.
func (w *Files) Err() error {
	if err := w.rejected.Load(); err != nil {
		return *err
	}
	return nil
}

// Named returns the paths that More returned last. Only Use may call it.
func (w *Files) Named() []string { return w.named }

// IsRejected reports whether the file of an option cannot be used as it is now.
func (r *Reloader) IsRejected(option string) bool {
	return slices.ContainsFunc(r.files, func(w *Files) bool { return w.Options[0] == option && w.Err() != nil })
}
