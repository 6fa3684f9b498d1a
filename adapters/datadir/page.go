package datadir

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"time"
)

// pageFile exists while the page of last resort fires. Unlike a record it is not synced: the disk may have stalled.
const pageFile = "page.json"

type pageRecord struct {
	Summary string    `json:"summary"`
	Fired   time.Time `json:"fired"`
}

// SavePage stores the page that fires. An empty summary removes it.
func (d *Dir) SavePage(summary string, fired time.Time) error {
	path := filepath.Join(d.path, pageFile)
	if summary == "" {
		return os.RemoveAll(path)
	}
	content, err := json.Marshal(pageRecord{Summary: summary, Fired: fired})
	return errors.Join(err, os.WriteFile(path, content, 0o600))
}

// Page returns what SavePage stored. The summary is empty if that is nothing, or did not reach the disk.
func (d *Dir) Page() (summary string, fired time.Time) {
	var r pageRecord
	if content, err := os.ReadFile(filepath.Join(d.path, pageFile)); err != nil || json.Unmarshal(content, &r) != nil {
		return "", time.Time{}
	}
	return r.Summary, r.Fired
}

// SavePage stores nothing, because only the next process would read it.
func (*Memory) SavePage(string, time.Time) error { return nil }

// Page returns no page.
func (*Memory) Page() (summary string, fired time.Time) { return "", time.Time{} }
