package archive

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// publishWaitMax is how long the response to a deletion waits for the store.
const publishWaitMax = 2 * time.Second

var publishBackoff = backoff.Exponential{First: 20 * time.Millisecond, Max: 400 * time.Millisecond}

// Deletions reports whether a deletion has reached the store. Until then, it is lost with the cluster.
type Deletions struct {
	inbound.Deletions
	Archive *Admin
}

// Delete implements inbound.Deletions.
func (d Deletions) Delete(ctx context.Context, req inbound.SeriesDeletion) (inbound.DeleteReply, error) {
	reply, err := d.Deletions.Delete(ctx, req)
	s := d.Archive.state().WithFormer()
	stored := s.Between(archive.DayOf(req.Range.From()), archive.DayOf(req.Range.To())+1)
	if err == nil && len(stored) > 0 {
		reply.ArchivePending = s.Role != archive.Writer || !d.Archive.awaitIndex(ctx, s)
	}
	return reply, err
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
