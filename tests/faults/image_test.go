package faults

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// image is the content of a directory tree, by relative path. The paths of directories end with a slash. Images share
// their byte slices, which are never modified.
type image map[string][]byte

// state is what is on disk at some moment, with what clients had been told by then.
type state struct {
	image  image
	ledger ledger
}

func readImage(root string) (image, error) {
	m := image{}
	return m, fs.WalkDir(os.DirFS(root), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case entry.IsDir():
			m[path+"/"] = nil
		default:
			m[path], err = os.ReadFile(filepath.Join(root, path))
		}
		return err
	})
}

func (m image) paths() []string { return slices.Sorted(maps.Keys(m)) }

// writeTo replaces root with the image.
func (m image) writeTo(root string) error {
	if err := os.RemoveAll(root); err != nil {
		return err
	}
	err := os.MkdirAll(root, 0o700)
	for _, path := range m.paths() {
		switch {
		case err != nil:
			return err
		case strings.HasSuffix(path, "/"):
			err = os.MkdirAll(filepath.Join(root, path), 0o700)
		default:
			err = os.WriteFile(filepath.Join(root, path), m[path], 0o600)
		}
	}
	return err
}

var (
	numbers = regexp.MustCompile(`\d+`)
	// A sealed file is named by its checksum.
	checksums = regexp.MustCompile(`[0-9a-f]{64}`)
	// The node's records, such as node.json, share the code that writes and copies them.
	recordCopies = regexp.MustCompile(`[a-z]+\.json\.(?:copy\.)?(new|copy)`)
	// Either of c1 and w1 may lead, so their files are of the same kinds.
	kindNames = strings.NewReplacer(
		"c1", "data", "w1", "data", follower, "follower", "raftlog.new/", "raftlog_", "/", "_",
	)
)

// kindOf returns the kind of a file: its relative path without numbers, in a form that suits the name of a test.
func kindOf(path string) string {
	path = recordCopies.ReplaceAllString(strings.TrimSuffix(path, " (deleted)"), "record.json.$1")
	path = checksums.ReplaceAllString(path, "N")
	return numbers.ReplaceAllString(kindNames.Replace(path), "N")
}
