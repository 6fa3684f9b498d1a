package bootstrap

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// lookInterval is how often the node looks whether a file has changed. A change counts once two looks saw the same,
	// because files may be written in several steps.
	lookInterval = time.Second
	// fileBytesMax bounds the files that options name.
	fileBytesMax = 4 << 20
)

// watchedFiles are files that options name and that the node reads again when they change. Those that belong together,
// such as a certificate and its key, are used together.
type watchedFiles struct {
	options []string
	paths   []string
	// more returns the paths of further files that the first one names; nil: there are none.
	more func(content []byte) (paths []string)
	// use takes the contents in the order of paths and named. If it returns an error, what was used before stays in use.
	// The content of a named file that cannot be read is nil: it does not keep the others from being used.
	use func(contents [][]byte) error
	// later says that use only checks them: the next start uses them.
	later bool
	// rejected is why the files cannot be used as they are now; nil if they can.
	rejected atomic.Pointer[error]

	named      []string          // the further files that were read last
	used, seen [sha256.Size]byte // of the contents used or refused last, and at the last look
}

// read returns the contents, and a digest of them or of the error.
func (w *watchedFiles) read() (contents [][]byte, digest [sha256.Size]byte, err error) {
	sum := sha256.New()
	add := func(path, option string) {
		content, readErr := readSmall(path)
		if readErr != nil {
			content, err = nil, errors.Join(err, fmt.Errorf("%s: %w", option, readErr))
		}
		part := sha256.Sum256(content)
		sum.Write(part[:])
		contents = append(contents, content)
	}
	for i, path := range w.paths {
		add(path, w.options[i])
	}
	if w.more != nil && err == nil {
		w.named = w.more(contents[0])
		for _, path := range w.named {
			_, _ = io.WriteString(sum, path) // never fails
			add(path, w.options[0])
		}
	}
	if err != nil {
		_, _ = io.WriteString(sum, err.Error()) // never fails
	}
	return contents, [sha256.Size]byte(sum.Sum(nil)), err
}

// load uses the files as they are.
func (w *watchedFiles) load() error {
	contents, digest, err := w.read()
	w.used, w.seen = digest, digest
	return w.take(contents, err)
}

// take uses the contents, unless reading one of paths failed, and keeps the error.
func (w *watchedFiles) take(contents [][]byte, err error) error {
	if err == nil {
		err = w.use(contents)
	} else if len(contents) > len(w.paths) { // Named files are only read after all of paths.
		err = errors.Join(err, w.use(contents))
	}
	if err != nil {
		w.rejected.Store(&err)
		return err
	}
	w.rejected.Store(nil)
	return nil
}

// look uses the files if they have changed. Each change is reported once, also one that is refused.
func (w *watchedFiles) look() (changed bool, err error) {
	contents, digest, err := w.read()
	settled := digest == w.seen
	w.seen = digest
	if !settled || digest == w.used {
		return false, nil
	}
	w.used = digest
	return true, w.take(contents, err)
}

func readSmall(path string) (content []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	content, err = io.ReadAll(io.LimitReader(f, fileBytesMax+1))
	if err == nil && len(content) > fileBytesMax {
		err = fmt.Errorf("%s is longer than %v", path, byteSize(fileBytesMax))
	}
	return bytes.TrimPrefix(content, []byte("\ufeff")), err // as some editors begin a file
}

// watch loads files, and again when they change and on SIGHUP. options are those whose values the files hold. Call it before
// Run.
func (n *Node) watch(w *watchedFiles, options ...string) error {
	n.files = append(n.files, w)
	n.onReload(func(Config) error { return w.load() }, options...)
	return w.load()
}

// lookAtFiles uses the files that have changed.
func (n *Node) lookAtFiles() {
	for _, w := range n.files {
		changed, err := w.look()
		options := strings.Join(w.options, " and ")
		switch {
		case err != nil:
			n.logger.Error().Err(err).Str("options", options).Msg("a changed file cannot be used; what it held before stays in use")
		case changed && w.later:
			n.logger.Info().Str("options", options).Msg("the next start will use a changed file")
		case changed:
			n.logger.Info().Str("options", options).Msg("a changed file is in use")
		}
	}
}
