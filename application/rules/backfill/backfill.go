// Package backfill computes and stores what recording rules would have recorded in a past time range.
//
// It works through the range in slices, and through the rules of each slice in the order in which they read each
// other's output. Its writes replace samples with the same series and timestamp, so an interrupted backfill
// can be repeated. DESIGN.md says which stored results it leaves alone.
package backfill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/application/rules/rulefiles"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// stepsMax bounds the number of evaluations of a rule in a slice.
	stepsMax = 10_000
	// stepsFirst is the number of evaluations in the first slice.
	stepsFirst = 120
	// sliceTime is the target duration of a slice. The length of the next slice adapts to it.
	sliceTime = 2 * time.Second
	// sliceMax is the timeout for a slice.
	sliceMax = time.Minute
	// retryWait is the pause after a transient error, as during an election.
	retryWait = time.Second
)

// ErrBusy rejects a backfill while another one runs on the node.
var ErrBusy = fault.New(fault.Exhausted, "past_running",
	"this node is backfilling other rules; retry when that has finished, or use another node").
	WithRetryAfter(time.Minute)

// RetentionHistory knows what earlier retention policies have expired.
type RetentionHistory interface {
	// ExpiredBefore returns a time from which on no policy before that of state has expired a sample.
	ExpiredBefore(state *cluster.State) metric.Timestamp
}

// Config holds the dependencies of a Backfiller.
type Config struct {
	Files    *rulefiles.Service // searched first: it has every acknowledged change
	Registry *rules.Registry
	Engine   outbound.BackfillEngine
	Recorder inbound.Recorder
	Queries  inbound.Queries
	History  RetentionHistory
	View     outbound.ClusterView // has the retention policy and the archive
	Clock    outbound.Clock       // shows the cluster's time
	Timer    outbound.Timer
}

// Backfiller backfills recording rules. It is safe for concurrent use, and runs one backfill at a time.
type Backfiller struct {
	config Config
	busy   chan struct{}
}

// New returns a backfiller.
func New(c Config) *Backfiller { return &Backfiller{config: c, busy: make(chan struct{}, 1)} }

// Backfill implements the method of inbound.Rules. It stores the open days, and then returns an error for closed ones.
func (b *Backfiller) Backfill(ctx context.Context, req inbound.BackfillRequest) (inbound.BackfillReply, error) {
	select {
	case b.busy <- struct{}{}:
		defer func() { <-b.busy }()
	default:
		return inbound.BackfillReply{}, ErrBusy
	}
	jobs, err := b.find(ctx, req)
	if err != nil {
		return inbound.BackfillReply{}, err
	}
	state := b.config.View.State()
	closed := state.Archive().Boundary().Closed
	to := min(req.To, metric.Timestamp(b.config.Clock.Now().UnixMicro()))
	r := &run{
		Backfiller: b, jobs: jobs, from: max(req.From, closed), to: to, leftover: leftovers{},
		expiredBefore: b.config.History.ExpiredBefore(state),
	}
	if req.From < closed && to < closed {
		return inbound.BackfillReply{}, archive.ClosedError("the backfill lies", req.From, closed)
	}
	if err := r.rejectForeign(ctx, req.Overwrite); err != nil {
		return inbound.BackfillReply{}, err
	}
	reply, err := r.all(ctx, req.Watch)
	if err != nil || req.From >= closed {
		return reply, err
	}
	subject := fmt.Sprintf("the backfill has stored %d samples up to %s, but nothing", reply.Samples, reply.Next)
	partial := archive.ClosedError(subject, req.From, closed).WithDetail("stored", reply.Samples)
	if !reply.Complete {
		partial = partial.WithDetail("next", reply.Next.String())
	}
	return reply, partial
}

// run is one backfill.
type run struct {
	*Backfiller
	jobs          []*job
	from, to      metric.Timestamp
	expiredBefore metric.Timestamp // see RetentionHistory

	samples, skipped, kept int
	leftover               leftovers
}

// all processes slices until the range is complete or ctx reaches its deadline.
func (r *run) all(
	ctx context.Context,
	watch func(context.Context, metric.Timestamp, metric.Timestamp) (context.Context, func(error) error),
) (inbound.BackfillReply, error) {
	shortest := r.jobs[0].group.Interval
	for _, j := range r.jobs {
		shortest = min(shortest, j.group.Interval)
	}
	step := metric.Timestamp(max(shortest, time.Millisecond).Microseconds())
	length, at := stepsFirst*step, r.from
	for at <= r.to {
		end := min(at+length, r.to+1)
		sliceCtx, done := watch(ctx, at, end-1)
		sliceCtx, cancel := context.WithTimeout(sliceCtx, sliceMax)
		began := r.config.Clock.Monotonic()
		err := done(r.slice(sliceCtx, at, end))
		cancel()
		took := r.config.Clock.Monotonic() - began
		switch {
		case err == nil:
			at = end
			if took < sliceTime/2 {
				length = min(2*length, stepsMax*step)
			} else if took > 2*sliceTime {
				length = max(length/2, step)
			}
		case errors.Is(context.Cause(ctx), context.DeadlineExceeded):
			return r.reply(at), nil
		case ctx.Err() != nil || outbound.FaultOf(err).Kind() == fault.Canceled ||
			fault.From(err).Code() == "query_ended":
			return inbound.BackfillReply{}, err
		case isTooLarge(err) && length > step:
			length = max(length/4, step)
		case !fault.IsTransient(err) && !errors.Is(err, context.DeadlineExceeded):
			return inbound.BackfillReply{}, err
		default:
			select {
			case <-ctx.Done():
			case <-r.config.Timer.After(retryWait):
			}
		}
	}
	return r.reply(at), nil
}

// reply reports that the range is backfilled up to, but excluding, next.
func (r *run) reply(next metric.Timestamp) inbound.BackfillReply {
	reply := inbound.BackfillReply{
		Samples: r.samples, Skipped: r.skipped, Kept: r.kept, Leftover: r.leftover.sorted(),
		Next: next, Complete: next > r.to,
	}
	for _, j := range r.jobs {
		if j.from > r.from {
			reply.Later = append(reply.Later,
				inbound.BackfillStart{Group: j.group.Name, Record: j.rule.Record, From: j.from})
		}
	}
	return reply
}

// isTooLarge reports whether a shorter slice may succeed.
func isTooLarge(err error) bool {
	code := fault.From(err).Code()
	return code == "too_many_samples" || code == "question_too_large" || fault.KindOf(err) == fault.Timeout ||
		errors.Is(err, context.DeadlineExceeded)
}

// slice computes and stores the results of all rules in [at, end).
func (r *run) slice(ctx context.Context, at, end metric.Timestamp) error {
	for _, j := range r.jobs {
		if err := r.refreshStart(j); err != nil {
			return err
		}
		if err := r.backfillSlice(ctx, j, at, end); err != nil {
			return err
		}
	}
	for _, j := range r.jobs { // only now, so that a failed slice is retried from the previous state
		r.findLeftovers(j)
		j.open = j.next
		r.samples += j.samples
		r.skipped += j.skipped
		r.kept += j.kept
	}
	return nil
}
