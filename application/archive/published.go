package archive

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
)

// publishWaitMax is how long the response to a deletion waits for the store.
const publishWaitMax = 2 * time.Second

var publishBackoff = backoff.Exponential{First: 20 * time.Millisecond, Max: 400 * time.Millisecond}

// AwaitPublished reports whether the deletions so far have reached the store, as far as it has days of span. Until then,
// they are lost with the cluster. It waits for a short time.
func (a *Admin) AwaitPublished(ctx context.Context, span calendar.TimeRange) bool {
	s := a.state().WithFormer()
	if len(s.Between(archive.DayOf(span.From()), archive.DayOf(span.To())+1)) == 0 {
		return true
	}
	return s.Role == archive.Writer && a.awaitIndex(ctx, s)
}

// awaitIndex reports whether the store gets an index of this state, or of a later one, in time.
func (c *Config) awaitIndex(ctx context.Context, s archive.State) bool {
	ctx, cancel := context.WithTimeout(ctx, publishWaitMax)
	defer cancel()
	o, err := c.open(s.URL)
	if err != nil {
		return false
	}
	wanted := fmt.Sprintf(indexName, s.Generation, s.Revision)
	for attempt := 1; ; attempt++ {
		names, err := o.indexes(ctx)
		if err != nil {
			return false
		}
		if n := len(names); n > 0 && names[n-1] >= wanted {
			return names[n-1] < fmt.Sprintf(indexName, s.Generation+1, 0) // else it is another writer's
		}
		select {
		case <-ctx.Done():
			return false
		case <-c.Timer.After(publishBackoff.Delay(attempt)):
		}
	}
}
