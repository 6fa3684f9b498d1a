package datadir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/datadir/lockedfs"
)

// pageFile exists while the page of last resort fires. Unlike a record it is not synced: the disk may have stalled.
const pageFile = "page.json"

// inheritedPageSuffix follows the id of another node, whose page this one has inherited by a recovery.
const inheritedPageSuffix = "." + pageFile

type pageRecord struct {
	Summary string    `json:"summary"`
	Fired   time.Time `json:"fired"`
}

func (d *Dir) pagePath(node string) string {
	if node == "" {
		return filepath.Join(d.path, pageFile)
	}
	return filepath.Join(d.path, node+inheritedPageSuffix)
}

// SavePage stores the firing page of a node; "" is this one. An empty summary removes it.
func (d *Dir) SavePage(node, summary string, fired time.Time) error {
	if summary == "" {
		return lockedfs.RemoveAll(d.pagePath(node))
	}
	content, err := json.Marshal(pageRecord{Summary: summary, Fired: fired})
	return errors.Join(err, lockedfs.WriteFile(d.pagePath(node), content, 0o600))
}

// Page returns what SavePage stored. The summary is empty if that is nothing, or did not reach the disk.
func (d *Dir) Page(node string) (summary string, fired time.Time) {
	var r pageRecord
	if content, err := os.ReadFile(d.pagePath(node)); err != nil || json.Unmarshal(content, &r) != nil {
		return "", time.Time{}
	}
	return r.Summary, r.Fired
}

// InheritedPages returns the other nodes whose pages are stored.
func (d *Dir) InheritedPages() (nodes []string) {
	names, _ := fs.Glob(os.DirFS(d.path), "?*"+inheritedPageSuffix) // It fails only for a malformed pattern.
	for _, name := range names {
		nodes = append(nodes, strings.TrimSuffix(name, inheritedPageSuffix))
	}
	return nodes
}

// InheritPages copies the pages of a node that will not run again, so that this one resolves them.
func (d *Dir) InheritPages(from *Dir) error {
	self, errSelf := d.Identity()
	other, err := from.Identity()
	err = errors.Join(err, errSelf)
	for _, node := range append(from.InheritedPages(), "") {
		summary, fired := from.Page(node)
		if node == "" {
			node = other.NodeID
		}
		if node == self.NodeID {
			node = ""
		}
		if err == nil && summary != "" {
			err = d.SavePage(node, summary, fired)
		}
	}
	return err
}

// SavePage stores nothing, because only the next process would read it.
func (*Memory) SavePage(string, string, time.Time) error { return nil }

// Page returns no page.
func (*Memory) Page(string) (summary string, fired time.Time) { return "", time.Time{} }

// InheritedPages returns no node.
func (*Memory) InheritedPages() []string { return nil }
