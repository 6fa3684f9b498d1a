// Package destinations sends requests of Prometheus' remote write protocols 1.0 and 2.0 to the entries of remote_write.
package destinations

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Destinations = (*Set)(nil)

// Nodes knows the addresses of the cluster's own nodes.
type Nodes interface {
	// NodeAt returns the node that listens at a host and port.
	NodeAt(ctx context.Context, host, port string) (name string, found bool)
}

// Config holds the dependencies of a Set.
type Config struct {
	Setup    *promconfig.Source
	Queries  inbound.Queries // for exemplars and metadata
	Nodes    Nodes
	SenderID string // see remotewrite.SenderHeader
	Trial    bool   // nothing is sent
	Clock    outbound.Clock
	Observer outbound.TaskObserver
}

// Set implements outbound.Destinations. It is safe for concurrent use.
type Set struct {
	c        Config
	metadata metadataCache
	mu       struct {
		sync.Mutex
		setup *promconfig.Setup
		all   []*destination
	}
}

// New returns the destinations of a configuration.
func New(c Config) *Set { return &Set{c: c} }

// Changed implements outbound.Destinations.
func (s *Set) Changed() <-chan struct{} { return s.c.Setup.Changed() }

// Current implements outbound.Destinations.
func (s *Set) Current() (used []outbound.Destination) {
	for _, d := range s.configured() {
		if d.isUsed() {
			used = append(used, d)
		}
	}
	return used
}

func (d *destination) isUsed() bool { return !d.set.c.Trial && !d.isSelf.Load() }

// ExternalLabels returns the external labels that each destination in Current gets, by its name.
func (s *Set) ExternalLabels() map[string]map[string]string {
	all := map[string]map[string]string{}
	for _, d := range s.configured() {
		if d.isUsed() {
			all[d.settings.Name] = d.relabeledExternal().Map()
		}
	}
	return all
}

// Skipped has a line for each entry that is not in Current.
func (s *Set) Skipped() (lines []string) {
	for _, d := range s.configured() {
		if s.c.Trial {
			lines = append(lines, fmt.Sprintf("remote_write %s gets nothing in trial mode", d.settings.Name))
		} else if d.isSelf.Load() {
			lines = append(lines, fmt.Sprintf("remote_write %s gets nothing: %v", d.settings.Name, errSelf))
		}
	}
	return lines
}

func (s *Set) configured() []*destination {
	s.mu.Lock()
	defer s.mu.Unlock()
	setup := s.c.Setup.Current()
	if setup == s.mu.setup {
		return s.mu.all
	}
	var all []*destination
	external := setup.Config.GlobalConfig.ExternalLabels
	seen := map[string]int{}
	for _, entry := range setup.Config.RemoteWriteConfigs {
		d := &destination{set: s, entry: entry, external: external, settings: settingsOf(entry, s.c.SenderID, seen)}
		if i := slices.IndexFunc(s.mu.all, d.equals); i >= 0 {
			d = s.mu.all[i]
		}
		all = append(all, d)
	}
	s.mu.setup = setup
	s.mu.all = all
	return all
}

func (d *destination) equals(other *destination) bool {
	return d.settings == other.settings && labels.Equal(d.external, other.external) &&
		reflect.DeepEqual(d.entry, other.entry)
}

// settingsOf identifies an entry by its name, or else by host and path, so that its backlog outlasts new credentials.
// seen counts the earlier entries with each identity. The ID also depends on the sender, so that a restored cluster
// does not continue the cursors in its backup.
func settingsOf(entry *config.RemoteWriteConfig, sender string, seen map[string]int) outbound.DestinationSettings {
	identity := "name " + entry.Name
	if entry.Name == "" {
		identity = "url " + entry.URL.Host + entry.URL.Path
	}
	seen[identity]++
	identity = fmt.Sprint(seen[identity], " ", identity)
	queue := entry.QueueConfig
	first := max(time.Duration(queue.MinBackoff), time.Millisecond)
	s := outbound.DestinationSettings{
		ID:   max(ownership.ID(sender+identity), 1),
		Name: entry.Name, URL: entry.URL.Scheme + "://" + entry.URL.Host,
		RequestSamples: queue.MaxSamplesPerSend, BatchWait: time.Duration(queue.BatchSendDeadline),
		Backoff:      backoff.Exponential{First: first, Max: max(first, time.Duration(queue.MaxBackoff))},
		HasExemplars: entry.SendExemplars,
	}
	if s.Name == "" {
		s.Name = fmt.Sprintf("%s-%08x", entry.URL.Hostname(), uint32(ownership.ID(identity)))
	}
	return s
}
