package rules

import (
	"slices"
	"strings"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// Registry holds the rule groups that this node is configured with, from several sources. It is safe for concurrent
// use.
type Book struct {
	mu struct {
		sync.Mutex
		sources map[string][]rule.Group
		changed chan struct{}
	}
}

// NewRegistry returns an empty registry.
func NewBook() *Book {
	b := &Book{}
	b.mu.sources, b.mu.changed = map[string][]rule.Group{}, make(chan struct{})
	return b
}

// Set replaces the groups of a source, such as all rule files on disk. The caller must not modify them afterwards.
// Groups of different sources must differ in File. A source that fails to load does not call Set, so its groups stay.
func (b *Book) Set(source string, groups []rule.Group) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.sources[source] = groups
	close(b.mu.changed)
	b.mu.changed = make(chan struct{})
}

// Groups returns all groups, sorted by file and in their order within a file, and a channel that is closed at the next
// change.
func (b *Book) Groups() (groups []rule.Group, changed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, of := range b.mu.sources {
		groups = append(groups, of...)
	}
	slices.SortStableFunc(groups, func(a, b rule.Group) int { return strings.Compare(a.File, b.File) })
	return groups, b.mu.changed
}
