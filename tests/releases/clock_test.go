package releases

import (
	"archive/tar"
	"errors"
	"flag"
	"io"
	"path/filepath"
	"testing"
	"time"
)

// downtime sets the clock of the nodes that open stored data, so that the machine's date does not matter. The default
// makes an evaluation of storedRules due.
var downtime = flag.Duration("downtime", 10*time.Minute, "how long after its recording the stored data is opened")

// recordedAt returns when the release in folder last wrote to its data directory.
func recordedAt(t *testing.T, folder string) (last time.Time) {
	t.Helper()
	must(t, decompress(filepath.Join(folder, storedData), func(r io.Reader) error {
		for entries := tar.NewReader(r); ; {
			header, err := entries.Next()
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err != nil {
				return err
			}
			if header.ModTime.After(last) {
				last = header.ModTime
			}
		}
	}))
	return last
}
