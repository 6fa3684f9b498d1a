// Package backfill computes what recording rules would have recorded, for times gone by.
//
// It goes through the time slice by slice, and through the rules of each slice in their order, because a rule may read what one before it
// has recorded. All that it stores replaces what has the same series and time, so whatever was interrupted can be done again.
package backfill

import (
	"context"
	"errors"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// stepsMax bounds the evaluations of a rule in a slice.
	stepsMax = 10_000
	// stepsFirst is how many the first slice has.
	stepsFirst = 120
	// sliceTime is how long a slice should take. The next one is longer or shorter.
	sliceTime = 2 * time.Second
	// sliceMax bounds the time of a slice.
	sliceMax = time.Minute
	// retryWait is the pause after an error that passes, such as an election.
	retryWait = time.Second
)

// ErrBusy is the error of an evaluation of the past while another one runs on the node.
var ErrBusy = fault.New(fault.Exhausted, "past_running", "this node computes the past of other rules; try again when that is finished, or ask another node").
	WithRetryAfter(time.Minute)

// Config is what a Historian needs.
type Config struct {
	// Files returns a rule file that was set over the API.
	Files func(ctx context.Context, name string) (inbound.RuleFile, error)
	// Groups returns all groups that are evaluated.
	Groups    func() []rule.Group
	Engine    outbound.PastRules
	Recorder  inbound.Recorder
	Queries   inbound.Queries
	Retention func() metric.RetentionPolicy
	Clock     outbound.Clock // shows the cluster's time
	Timer     outbound.Timer
}

// Historian computes the past of rules. It is safe for concurrent use, and does one thing at a time.
type Historian struct {
	config Config
	busy   chan struct{}
}

// New returns a historian.
func New(c Config) *Historian { return &Historian{config: c, busy: make(chan struct{}, 1)} }

// Evaluate implements the method of inbound.Rules.
func (h *Historian) Evaluate(ctx context.Context, req inbound.PastRequest) (inbound.PastReply, error) {
	select {
	case h.busy <- struct{}{}:
		defer func() { <-h.busy }()
	default:
		return inbound.PastReply{}, ErrBusy
	}
	rules, err := h.find(ctx, req)
	if err != nil {
		return inbound.PastReply{}, err
	}
	to := min(req.To, metric.Timestamp(h.config.Clock.Now().UnixMicro()))
	r := &run{Historian: h, rules: rules, from: req.From, to: to}
	if err := r.rejectOthers(ctx, req.Overwrite); err != nil {
		return inbound.PastReply{}, err
	}
	return r.all(ctx, req.Watch)
}

// run is one evaluation of the past.
type run struct {
	*Historian
	rules    []*past
	from, to metric.Timestamp
	samples  int
}

// all goes through the slices until everything is there, or ctx ends at its deadline.
func (r *run) all(ctx context.Context, watch func(context.Context, metric.Timestamp, metric.Timestamp) (context.Context, func(error) error)) (inbound.PastReply, error) {
	shortest := r.rules[0].group.Interval
	for _, p := range r.rules {
		shortest = min(shortest, p.group.Interval)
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
		case ctx.Err() != nil || outbound.FaultOf(err).Kind() == fault.Canceled || fault.From(err).Code() == "query_ended":
			return inbound.PastReply{}, err
		case isTooMuch(err) && length > step:
			length = max(length/4, step)
		case !fault.IsTransient(err) && !errors.Is(err, context.DeadlineExceeded):
			return inbound.PastReply{}, err
		default:
			select {
			case <-ctx.Done():
			case <-r.config.Timer.After(retryWait):
			}
		}
	}
	return r.reply(at), nil
}

// reply says how far the past is there: until the time next, without it.
func (r *run) reply(next metric.Timestamp) inbound.PastReply {
	reply := inbound.PastReply{Samples: r.samples, Next: next, Complete: next > r.to}
	for _, p := range r.rules {
		if p.from > r.from {
			reply.Later = append(reply.Later, inbound.PastBegin{Group: p.group.Name, Record: p.rule.Record, From: p.from})
		}
	}
	return reply
}

// isTooMuch reports whether less time at once may work.
func isTooMuch(err error) bool {
	code := fault.From(err).Code()
	return code == "too_many_samples" || code == "question_too_large" || fault.KindOf(err) == fault.Timeout || errors.Is(err, context.DeadlineExceeded)
}

// slice computes and stores what all rules would have recorded from at until before end.
func (r *run) slice(ctx context.Context, at, end metric.Timestamp) error {
	stored := 0
	for _, p := range r.rules {
		if err := r.refreshBegin(p); err != nil {
			return err
		}
		n, err := p.record(ctx, r.Historian, max(at, p.from), end)
		if err != nil {
			return err
		}
		stored += n
	}
	for _, p := range r.rules { // a slice that failed begins anew from what it was before
		p.open = p.next
	}
	r.samples += stored
	return nil
}
