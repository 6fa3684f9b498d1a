package sending

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// batchBytes is the size of the records at which a batch is full. A stream has one batch in memory.
	batchBytes = 1 << 20
	// The bounds on the wait for more samples. Each batch costs two entries of the shard's log.
	batchWaitShortest = 200 * time.Millisecond
	batchWaitMax      = 5 * time.Second
	// takeoverWait lets the writes that have waited for a new leader, and arrive in any order, join one batch.
	takeoverWait = 2 * time.Second
	// exemplarWait lets the exemplars of a batch arrive in their own shards.
	exemplarWait = 500 * time.Millisecond
	// gapWaitMax is how long a stream waits for a node that may have the only copy of some samples.
	gapWaitMax = 5 * time.Minute
	// retryAfterMax bounds the pause that a receiver can ask for.
	retryAfterMax = time.Hour
)

// clusterBackoff paces the retries after failures of the cluster itself.
var clusterBackoff = backoff.Exponential{First: 50 * time.Millisecond, Max: 2 * time.Second}

// stream sends one shard to one destination, a request at a time.
type stream struct {
	*Service
	streamKey
	settings outbound.DestinationSettings
	stop     context.CancelFunc

	cursor   outbox.Cursor  // as the stream has last stored it; zero if that may be outdated
	gapSince *time.Duration // monotonic time since which the next record is missing

	// The service's lock guards these.
	totals   *totals
	progress progress
}

func (s *stream) run(ctx context.Context) {
	if page, err := s.state(ctx, s.shard); err == nil {
		if _, exists := page.State.Cursor(s.settings.ID); exists {
			outbound.Sleep(ctx, s.c.Timer, takeoverWait)
		}
	}
	for failures := 0; ctx.Err() == nil; {
		hasMore, err := s.step(ctx)
		s.noteError(outbound.SendResult{Err: err})
		if err != nil {
			failures++
			s.cursor = outbox.Cursor{}
			outbound.Sleep(ctx, s.c.Timer, clusterBackoff.Delay(failures))
			continue
		}
		failures = 0
		if !hasMore {
			s.note(func(p *progress) { *p = progress{} })
			outbound.Sleep(ctx, s.c.Beat, min(max(s.settings.BatchWait, batchWaitShortest), batchWaitMax))
		}
	}
}

// step sends one batch, and reports whether another one is waiting.
func (s *stream) step(ctx context.Context) (hasMore bool, err error) {
	page, err := s.state(ctx, s.shard)
	if err != nil {
		return false, err
	}
	stored, exists := page.State.Cursor(s.settings.ID)
	if !exists {
		return false, s.move(ctx, s.shard, outbox.Change{To: outbox.Cursor{Destination: s.settings.ID}})
	}
	if stored.Done >= s.cursor.Done { // A follower learns of the stream's own changes later.
		s.cursor = stored
	}
	wanted := outbox.Range{From: s.cursor.Done, Until: page.State.End}
	if wanted.From >= wanted.Until {
		return false, nil
	}
	s.note(func(p *progress) { p.backlog = wanted })
	if s.cursor.HasClaim() {
		wanted.Until = s.cursor.Claimed
	}
	records, err := s.load(ctx, wanted)
	if err != nil {
		return false, err
	}
	if len(records) == 0 || records[0].From > wanted.From {
		return true, s.skip(ctx, wanted, records)
	}
	since := s.c.Clock.Monotonic() - max(page.LogTime-records[0].LogTime, 0)
	s.note(func(p *progress) { p.since = &since })
	hasMore = records[len(records)-1].Until < page.State.End
	if s.settings.HasExemplars && !hasMore {
		outbound.Sleep(ctx, s.c.Timer, exemplarWait)
	}
	return hasMore, s.sendBatch(ctx, records)
}

// load returns the records of the next batch. If the beginning of the range is lost, they begin later.
func (s *stream) load(ctx context.Context, wanted outbox.Range) (batch []outbox.Record, err error) {
	isFull := func(size int) bool { return size >= batchBytes && !s.cursor.HasClaim() }
	for size := 0; wanted.Len() > 0 && !isFull(size); {
		records, doubt := s.fetch(ctx, s.shard, wanted)
		if len(records) == 0 || records[0].From > wanted.From {
			switch {
			case batch != nil && !s.cursor.HasClaim():
				return batch, nil
			case doubt != nil && s.gapAge() < gapWaitMax:
				return nil, fmt.Errorf("a part of the backlog is on no node that responds: %w", doubt)
			case batch != nil:
				return batch, nil
			}
			return records, nil
		}
		for _, r := range records {
			size += len(r.Data)
			wanted.From = r.Until
		}
		batch = append(batch, records...)
	}
	s.gapSince = nil
	return batch, nil
}

// gapAge returns for how long load has met a gap.
func (s *stream) gapAge() time.Duration {
	now := s.c.Clock.Monotonic()
	if s.gapSince == nil {
		s.gapSince = &now
	}
	return now - *s.gapSince
}

// skip gives up the samples of a range before the records that remain.
func (s *stream) skip(ctx context.Context, lost outbox.Range, remaining []outbox.Record) error {
	// Nodes also lack what was delivered, so the cursor must prove to be current.
	if err := s.store(ctx, s.cursor); err != nil {
		return err
	}
	if len(remaining) > 0 {
		lost.Until = remaining[0].From
	}
	loss := target.Loss{Samples: lost.Len(), From: s.cursor.DoneAt, To: s.c.Clock.Now().UnixMilli()}
	if samples, err := outbox.Samples(remaining); err == nil && len(samples) > 0 {
		loss.To = samples[0].At
	}
	s.mu.Lock()
	s.totals.drop(loss, "they are in no node's backlog any more")
	s.mu.Unlock()
	next := s.cursor
	next.Done = lost.Until
	next.Claimed = max(next.Claimed, next.Done)
	return s.store(ctx, next)
}

// sendBatch claims a batch, sends it, and stores that it is done.
func (s *stream) sendBatch(ctx context.Context, records []outbox.Record) error {
	samples, err := outbox.Samples(records)
	if err != nil {
		return err
	}
	next := s.cursor
	end := records[len(records)-1].Until
	isRepeated := next.HasClaim()
	if !isRepeated {
		next.Claimed = end
		next.RequestSamples = uint64(s.settings.RequestSamples)
	}
	if err := s.store(ctx, next); err != nil {
		return err
	}
	for _, claimed := range outbox.Requests(samples, int(next.RequestSamples)) {
		// The size may have been lowered since the claim, because the receiver takes no request that is so large.
		for request := range slices.Chunk(claimed, max(s.settings.RequestSamples, 1)) {
			result := s.deliver(ctx, s.destination.NewRequest(request), isRepeated)
			if result.Retry {
				return ctx.Err()
			}
			s.count(request, result)
		}
	}
	next.Done = end
	next.DoneAt = samples[len(samples)-1].At
	return s.store(ctx, next)
}

// deliver repeats a request until its result is final, or ctx ends. mayBeStored says that the receiver may have it.
func (s *stream) deliver(ctx context.Context, request outbound.SendRequest, mayBeStored bool) outbound.SendResult {
	for attempts := 1; ; attempts++ {
		result := request.Send(ctx)
		if !result.Retry {
			s.noteError(outbound.SendResult{})
			result.MayBeDuplicate = result.MayBeDuplicate && mayBeStored
			return result
		}
		mayBeStored = mayBeStored || result.MayBeStored
		s.noteError(result)
		delay := max(s.settings.Backoff.Delay(attempts), min(result.RetryAfter, retryAfterMax))
		if !outbound.Sleep(ctx, s.c.Timer, delay) {
			return result
		}
	}
}

func (s *stream) store(ctx context.Context, next outbox.Cursor) error {
	err := s.move(ctx, s.shard, outbox.Change{From: s.cursor, To: next})
	if err == nil {
		s.cursor = next
	}
	return err
}
