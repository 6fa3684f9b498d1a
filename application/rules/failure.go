package rules

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/confirmed"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

const (
	// ruleMax is the timeout for one attempt of a rule.
	ruleMax = 20 * time.Second
	// retryPeriod is how long a rule that times out or cannot read the archive is retried.
	retryPeriod = 10 * time.Second
	// contentionPeriod is how long a rule waits for memory that other queries hold. That outlasts any query, so a rule
	// that still fails needs more than the node ever has free.
	contentionPeriod = 5 * time.Minute
	// probeMax bounds the read that checks whether the cluster is up.
	probeMax = 5 * time.Second
)

// errorClass says how an evaluation handles the error of a rule.
type errorClass uint8

const (
	// classFinal is success, or an error that a retry would repeat.
	classFinal errorClass = iota
	// classRule is a timeout or a failure of the archive, which other rules do not share.
	classRule
	// classContention is a resource that other queries hold.
	classContention
	// classOutage is a failure of the cluster, or a full disk. It is retried until it is over.
	classOutage
)

func classOf(err error) errorClass {
	if err == nil {
		return classFinal
	}
	switch f := outbound.FaultOf(err); {
	case !fault.IsTransient(f) && f.Kind() != fault.DiskFull:
		return classFinal
	case f.Kind() == fault.Timeout, isArchiveCode(f.Code()):
		return classRule
	case f.Kind() == fault.Exhausted:
		return classContention
	}
	return classOutage
}

// isArchiveCode reports whether a code is about the archive's objects or state.
func isArchiveCode(code string) bool {
	return code == outbound.CodeObjectStore || strings.HasPrefix(code, "archive_")
}

// attributeErrors makes the errors of the current stage final that have outlasted their retry while the cluster was up.
// It returns an error if the stage must be retried.
func (v *evaluation) attributeErrors(ctx context.Context) (retry error) {
	var failed []*outcome
	for i := range v.outcomes {
		switch o := &v.outcomes[i]; {
		case o.final, o.err == nil: // the latter was interrupted
		case classOf(o.err) == classOutage:
			return o.err
		default:
			failed = append(failed, o)
		}
	}
	if len(failed) == 0 {
		return nil
	}
	reportProgress(ctx)
	// Queries also time out when the cluster hangs. The rules may have used up the time of this step, and their
	// confirmations may be from before the hang.
	ctx, cancel := context.WithTimeout(confirmed.Begin(context.WithoutCancel(ctx)), probeMax)
	defer cancel()
	if _, err := v.lastEvaluation(ctx, v.plan.group.Key(), v.after.last); err != nil {
		clear(v.failedAt)
		return err
	}
	for _, o := range failed {
		o.final = v.countFailure(o)
		if o.final {
			v.progress.advance(v.config.Clock.Monotonic())
		} else {
			retry = o.err
		}
	}
	return retry
}

// countFailure records a failed attempt, and reports whether the retries of its class are over. The period is shared by
// all rules of the evaluation. One failure is never enough, however long it took: the process may have been paused.
func (v *evaluation) countFailure(o *outcome) (expired bool) {
	class := classOf(o.err)
	ended := o.began + o.took
	first, failed := v.failedAt[class]
	if !failed {
		v.failedAt[class] = ended
		return false
	}
	period := retryPeriod
	if class == classContention {
		period = contentionPeriod
	}
	return o.began >= first && ended-first >= period
}

// attempt calls do with the timeout for a rule. A panic is logged, and becomes its error.
func (e *Evaluator) attempt(ctx context.Context, p *plan, i int, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, ruleMax)
	defer cancel()
	err := panics.Catch(func() error { return do(ctx) })
	reportProgress(ctx)
	if errors.Is(err, panics.ErrPanic) {
		r := &p.group.Rules[i]
		e.config.Observer.TaskFailed("evaluate the rule "+r.Record+r.Alert+" of "+p.group.Key().String(), err)
	}
	return err
}
