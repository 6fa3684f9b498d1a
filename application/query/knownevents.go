package query

import (
	"context"
	"hash/maphash"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// knownEventsAge is how long a finding holds, and so how late a metric that becomes a counter may be noticed.
	knownEventsAge = 5 * time.Minute
	knownEventsMax = 4096
)

// knownEvents remembers the selections that were shown to have no counters, since finding that out costs as much as a
// small query.
type knownEvents struct {
	mu struct {
		sync.Mutex
		foundAt map[selectionID]metric.Timestamp
	}
}

// selectionID identifies the series that a check has looked at.
type selectionID struct {
	token        string // empty if it may read all series
	selector     uint64 // a hash, since a selector can be large
	sharesSeries bool   // otherwise deltas were ignored
}

var selectorSeed = maphash.MakeSeed()

func selectionOf(ctx context.Context, req *inbound.AggregateRequest) selectionID {
	selector := metric.Selector{Metric: req.Query.Metric(), Matchers: req.Whole()}
	id := selectionID{selector: maphash.String(selectorSeed, selector.String()), sharesSeries: req.SharesSeries()}
	if permission, err := inbound.PermissionOf(ctx); err == nil && !permission.Reads.IsAll() {
		id.token = permission.Name
	}
	return id
}

func (k *knownEvents) has(id selectionID, now metric.Timestamp) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	at, found := k.mu.foundAt[id]
	return found && now.Time().Sub(at.Time()).Abs() < knownEventsAge
}

func (k *knownEvents) add(id selectionID, now metric.Timestamp) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.mu.foundAt == nil || len(k.mu.foundAt) >= knownEventsMax {
		k.mu.foundAt = map[selectionID]metric.Timestamp{}
	}
	k.mu.foundAt[id] = now
}
