package rules

import (
	"slices"
	"strings"
	"sync"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// Registry holds the rule groups that this node is configured with, from several sources. It is safe for concurrent
// use.
type Registry struct {
	mu struct {
		sync.Mutex
		sources map[string][]rule.Group
		changed chan struct{}
	}
}

// NewRegistry returns an empty registry.
func NewRegistry() *Registry {
	r := &Registry{}
	r.mu.sources, r.mu.changed = map[string][]rule.Group{}, make(chan struct{})
	return r
}

// Set replaces the groups of a source, such as all rule files on disk. The caller must not modify them afterwards.
// Groups of different sources must differ in File. A source that fails to load does not call Set, so its groups stay.
func (r *Registry) Set(source string, groups []rule.Group) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.sources[source] = groups
	close(r.mu.changed)
	r.mu.changed = make(chan struct{})
}

// Groups returns all groups, sorted by file and in their order within a file, and a channel that is closed at the next
// change.
func (r *Registry) Groups() (groups []rule.Group, changed <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, of := range r.mu.sources {
		groups = append(groups, of...)
	}
	slices.SortStableFunc(groups, func(a, r rule.Group) int { return strings.Compare(a.File, r.File) })
	return groups, r.mu.changed
}

// OutputMetrics returns the names of the user-visible metrics that rules write.
func (r *Registry) OutputMetrics() map[string]bool {
	names := map[string]bool{alertsName: true, forStateName: true}
	groups, _ := r.Groups()
	for _, g := range groups {
		for i := range g.Rules {
			if name := g.Rules[i].Record; name != "" {
				names[name] = true
			}
		}
	}
	return names
}
