package finder

import (
	"os"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/yamlhint"
)

// emptyBytesMax bounds the comments of a file that counts as empty.
const emptyBytesMax = 4096

// fileOf returns the path in the name of a group of file_sd_configs, which ends with a colon and an index.
func fileOf(group string) string { return group[:max(strings.LastIndexByte(group, ':'), 0)] }

// isEmptied reports whether a group is from a YAML file that is empty now. Prometheus' discoverer takes that for an
// empty list, whereas empty JSON is invalid.
func (s *source) isEmptied(group string) bool {
	path := fileOf(group)
	if s.config.Name() != "file" || strings.HasSuffix(strings.ToLower(path), ".json") {
		return false
	}
	if info, err := os.Stat(path); err != nil || info.Size() > emptyBytesMax {
		return false
	}
	content, err := os.ReadFile(path)
	return err == nil && yamlhint.IsEmpty(content)
}

// remove removes a group, or holds it while its file is empty. Call it in Finder.update.
func (s *source) remove(group string) {
	if s.groups[group] != nil && s.isEmptied(group) {
		s.held[group] = true
		return
	}
	delete(s.groups, group)
	delete(s.held, group)
}

// release removes the held groups whose files are filled or deleted, and reports whether others remain. The
// discoverer has forgotten them.
func (s *source) release() (holding bool) {
	s.finder.mu.Lock()
	defer s.finder.mu.Unlock()
	for group := range s.held {
		if !s.isEmptied(group) {
			s.remove(group)
			s.finder.announceLocked()
		}
	}
	return len(s.held) > 0
}

// SetReloads takes the number of explicit reloads so far. A new one removes the targets of emptied files.
func (f *Finder) SetReloads(count int) {
	if count == f.reloads {
		return
	}
	f.reloads = count
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.sources {
		for group := range s.groups {
			if s.isEmptied(group) {
				delete(s.groups, group)
				delete(s.held, group)
				f.announceLocked()
			}
		}
	}
}
