package sending

import (
	"context"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// removedAfter is how long no member must have a destination before its backlog is given up.
	removedAfter = time.Minute
	// usualWaitMax is how long samples wait for a destination that keeps up.
	usualWaitMax = 2 * batchWaitMax

	// removedName stands for the entries that this process has never had.
	removedName   = "(removed)"
	removedReason = "the entry was removed, or has another name or URL"
)

// removal is the moment at which a node found that no member has a destination. Later samples are no loss.
type removal struct {
	since time.Duration // monotonic
	at    time.Time
	page  outbox.Page
}

// removeCursors removes the cursors of destinations that no member has had for removedAfter, in the shards that this
// node leads. It takes and returns since when each is unwanted.
func (s *Service) removeCursors(ctx context.Context, before map[ownership.Task]removal) map[ownership.Task]removal {
	unwanted := map[ownership.Task]removal{}
	now := s.c.Clock.Monotonic()
	for _, id := range s.c.Shards {
		page := s.c.Machine.Outbox(id)
		for _, cursor := range page.State.Cursors {
			task := taskOf(cursor.Destination, id)
			if !s.c.Owners.View().Removed(task) {
				continue
			}
			r, found := before[task]
			if !found {
				r = removal{since: now, at: s.c.Clock.Now(), page: page}
			}
			unwanted[task] = r
			if now-r.since >= removedAfter && s.c.Owners.Leader(id) == s.c.Self {
				s.removeCursor(ctx, id, cursor, r)
			}
		}
	}
	return unwanted
}

// removeCursor removes a cursor, and reports the backlog that goes with it. That is a problem only if the destination
// was behind, since every entry leaves its last seconds.
func (s *Service) removeCursor(ctx context.Context, id shard.ID, cursor outbox.Cursor, r removal) {
	backlog := outbox.Range{From: cursor.Done, Until: max(cursor.Done, r.page.State.End)}
	oldest, _ := s.fetch(ctx, id, backlog) // Without them, only the range is less exact.
	if err := s.move(ctx, id, outbox.Change{From: cursor}); err != nil {
		s.c.Observer.TaskFailed(fmt.Sprintf("remove a destination of remote_write from shard %v", id), err)
		return
	}
	if backlog.Len() == 0 {
		return
	}
	loss := target.Loss{Samples: backlog.Len(), From: cursor.DoneAt, To: r.at.UnixMilli()}
	samples, err := outbox.Samples(oldest)
	isWhole := err == nil && len(samples) > 0 && oldest[0].From == backlog.From
	if isWhole {
		loss.From = lossAmong(samples, 0).From
	}
	s.mu.Lock()
	t, isKnown := s.mu.totals[cursor.Destination]
	if !isKnown {
		t = s.totalsLocked(outbound.DestinationSettings{Name: removedName})
	}
	// An unknown cursor without its records comes from a backup that an earlier release has restored, and the former
	// cluster has sent them.
	wasBehind := (isKnown && !isWhole) || (len(oldest) > 0 && r.page.LogTime-oldest[0].LogTime > usualWaitMax)
	if wasBehind {
		t.drop(loss, removedReason)
	}
	name := t.Name
	s.mu.Unlock()
	if !wasBehind {
		s.c.Observer.SamplesNotSent(name, loss.Describe(removedReason))
	}
}
