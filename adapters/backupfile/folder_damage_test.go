package backupfile_test

import (
	"strings"
	"testing"
)

// TestReadErrorsRemoveNoSoundFile has a store that fails a read in each of two runs, and then the uploads.
func TestReadErrorsRemoveNoSoundFile(t *testing.T) {
	r := newFolderRig(t)
	r.add("a")
	for range 2 {
		failed := false
		r.before = func(verb, name string) error {
			if verb == "open" && name == letterObject('a') && !failed {
				failed = true
				return errKilled
			}
			if verb == "create" && strings.Contains(name, "files/") {
				return errKilled
			}
			return nil
		}
		if _, err := r.try("a"); err == nil || !failed {
			t.Fatalf("%v, want a failed read and a failed backup", err)
		}
	}
	r.wantKept(0)
}
