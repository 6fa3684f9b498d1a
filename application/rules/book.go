package rules

import (
	"slices"
	"strings"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// Book has the groups of this node's configuration, from several sources. It is safe for concurrent use.
type Book struct {
	mu struct {
		sync.Mutex
		sources map[string][]rule.Group
		changed chan struct{}
	}
}

// NewBook returns an empty book.
func NewBook() *Book {
	b := &Book{}
	b.mu.sources, b.mu.changed = map[string][]rule.Group{}, make(chan struct{})
	return b
}

// Set replaces the groups of a source, such as all rule files, which must not be changed afterwards. Groups of two sources differ in
// File. A source whose groups cannot be read does not call it, and they stay.
func (b *Book) Set(source string, groups []rule.Group) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.sources[source] = groups
	close(b.mu.changed)
	b.mu.changed = make(chan struct{})
}

// Groups returns all groups by file, those of a file in their order there, and a channel that is closed when there are others.
func (b *Book) Groups() (groups []rule.Group, changed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, of := range b.mu.sources {
		groups = append(groups, of...)
	}
	slices.SortStableFunc(groups, func(a, b rule.Group) int { return strings.Compare(a.File, b.File) })
	return groups, b.mu.changed
}
