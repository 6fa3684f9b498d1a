package importer

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
)

// pipeCopies has the content of pipes, by path, so that advice can read them again.
type pipeCopies map[string]*tempFile

func (f *fileRows) closePipes() {
	for _, saved := range f.copies {
		saved.close()
	}
	for _, r := range f.recordings {
		r.discard()
	}
}

// tempFile is created by the first write. It has no name, so it goes with the process, however that ends.
type tempFile struct{ file *os.File }

// Write implements io.Writer.
func (t *tempFile) Write(data []byte) (n int, err error) {
	if t.file == nil {
		err = t.createUnnamed()
	}
	if err == nil {
		n, err = t.file.Write(data)
	}
	if err != nil {
		return n, fmt.Errorf("write a temporary file, whose directory TMPDIR selects: %w", err)
	}
	return n, nil
}

func (t *tempFile) createUnnamed() (err error) {
	if t.file, err = os.CreateTemp("", "raftmetrics-import-"); err != nil {
		return err
	}
	return os.Remove(t.file.Name())
}

// ReadAt implements io.ReaderAt.
func (t *tempFile) ReadAt(data []byte, offset int64) (int, error) {
	if t.file == nil {
		return 0, io.EOF
	}
	return t.file.ReadAt(data, offset)
}

func (t *tempFile) close() { _ = t.file.Close() } // It may not exist, and nothing is lost.

// recording has what a stream has delivered, in case the import stops. It does without a copy rather than fail it.
type recording struct {
	path        string
	content     tempFile
	isDiscarded bool
}

// Write implements io.Writer.
func (r *recording) Write(data []byte) (int, error) {
	if !r.isDiscarded {
		if _, err := r.content.Write(data); err != nil {
			r.discard()
		}
	}
	return len(data), nil
}

// discard ends the recording, which may be nil.
func (r *recording) discard() {
	if r != nil && !r.isDiscarded {
		r.isDiscarded = true
		r.content.close()
	}
}

// keepPipes saves the content of the pipes in files with names, since their writers may not have it any more. It
// returns those by the paths of the pipes.
func (f *fileRows) keepPipes() map[string]string {
	contents, kept := maps.Clone(f.copies), map[string]string{}
	for _, r := range f.recordings {
		if !r.isDiscarded {
			contents[r.path] = &r.content
		}
	}
	for _, path := range sortedKeys(contents) {
		name, err := contents[path].saveCopy()
		if err != nil {
			f.session.warn("the piped input cannot be saved: " + err.Error())
			continue
		}
		f.session.warn("the piped input is saved in " + name + "; remove that file once it is imported")
		kept[path] = name
	}
	return kept
}

func (t *tempFile) saveCopy() (path string, _ error) {
	file, err := os.CreateTemp("", "raftmetrics-pipe-")
	if err != nil {
		return "", err
	}
	_, err = io.Copy(file, io.NewSectionReader(t, 0, math.MaxInt64))
	return file.Name(), errors.Join(err, file.Close())
}
