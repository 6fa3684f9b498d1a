package router

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/alertmanager/alert"
	"github.com/prometheus/alertmanager/nflog"
	"github.com/prometheus/alertmanager/notify"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// overdueAfter is when an attempt without a response counts as a failure, although it continues.
	overdueAfter = 10 * time.Second
	// hangingAfter is when it also counts against this node. A failover repeats what a slow receiver is processing.
	hangingAfter = 30 * time.Second
	// testWaitMax bounds the wait for a test alert. By then a router with a successor has given up a real one.
	testWaitMax = 50 * time.Second
	// abandonedMax is the number of abandoned attempts, each with a connection, at which an integration gets no new
	// one.
	abandonedMax = 32
)

// attempt is one call of an integration.
type attempt struct {
	name        string
	receiver    string
	config      *loadedConfig
	logger      *slog.Logger
	history     outbound.NotificationHistory // may be nil
	integration *notify.Integration
	abandoned   *atomic.Int64 // the integration's attempts that have outlived their context
	onOverdue   func(notify.NotifyVerdict)
	onHanging   func(notify.NotifyVerdict)
	// onLateSuccess is called if the attempt succeeds after run has given it up.
	onLateSuccess func()
}

func (r *Router) newAttempt(c *loadedConfig, receiver string, integration *notify.Integration) *attempt {
	a := &attempt{
		name: describe(receiver, integration), receiver: receiver, integration: integration, config: c,
		logger: r.Logger, history: r.History,
		onOverdue: func(notify.NotifyVerdict) {}, onHanging: func(notify.NotifyVerdict) {}, onLateSuccess: func() {},
	}
	count, _ := c.abandoned.LoadOrStore(a.name, new(atomic.Int64))
	a.abandoned, _ = count.(*atomic.Int64)
	return a
}

// run sends once, records the outcome, and returns an error without secrets.
func (a *attempt) run(ctx context.Context, alerts ...*alert.Alert) notify.NotifyVerdict {
	verdict := a.await(ctx, alerts)
	a.record(verdict, alerts)
	return verdict
}

// record adds an outcome to the history.
func (a *attempt) record(verdict notify.NotifyVerdict, alerts []*alert.Alert) {
	if a.history == nil {
		return
	}
	o := notification.Attempt{
		Receiver: a.receiver, Integration: a.integration.String(), Result: notification.ResultDelivered,
	}
	switch {
	case verdict.Err() != nil:
		o.Result = notification.ResultFailed
		o.Cause = summaryOf(verdict.Err())
	case a.config.trial:
		o.Result = notification.ResultWithheld
	}
	for _, one := range alerts {
		o.Alerts = append(o.Alerts, notification.SentAlert{Labels: fromLabelSet(one.Labels), Resolved: one.Resolved()})
	}
	a.history.Record(o)
}

// await sends once. It returns when ctx ends, which the e-mail integration does not once it is connected.
func (a *attempt) await(ctx context.Context, alerts []*alert.Alert) notify.NotifyVerdict {
	if count := a.abandoned.Load(); count >= abandonedMax {
		return notify.Retry(0, fmt.Errorf("no response to %d earlier attempts", count), notify.DefaultReason)
	}
	done := make(chan notify.NotifyVerdict, 1)
	go func() { done <- a.send(ctx, alerts) }()
	overdue := time.After(overdueAfter)
	hanging := time.After(hangingAfter)
	for {
		select {
		case verdict := <-done:
			return verdict
		case <-overdue:
			a.onOverdue(notify.Retry(0, fmt.Errorf("no response within %v", overdueAfter), notify.DefaultReason))
		case <-hanging:
			a.onHanging(notify.Retry(0, fmt.Errorf("no response within %v", hangingAfter), notify.DefaultReason))
		case <-ctx.Done():
			a.abandoned.Add(1)
			go func() {
				defer a.abandoned.Add(-1)
				if verdict := <-done; verdict.Err() == nil {
					a.record(verdict, alerts)
					a.onLateSuccess()
				}
			}()
			return notify.Retry(0, fmt.Errorf("no response: %w", ctx.Err()), notify.DefaultReason)
		}
	}
}

// sendTimeout returns how long a flush waits for its receivers.
func sendTimeout(groupInterval time.Duration) time.Duration {
	return max(groupInterval, notify.MinTimeout)
}

// try sends a test alert. Its error includes the receiver's reason.
func (a *attempt) try(ctx context.Context, groupInterval time.Duration, test *alert.Alert) error {
	began := time.Now()
	timeout := sendTimeout(groupInterval)
	ctx, cancel := context.WithTimeout(notify.WithNflogStore(ctx, nflog.NewStore(nil)), min(timeout, testWaitMax))
	defer cancel()
	verdict := a.run(ctx, test)
	if verdict.Err() == nil {
		return nil
	}
	text := verdict.Err().Error()
	if ctx.Err() != nil {
		waited := time.Since(began).Round(time.Second)
		text = fmt.Sprintf("no response within %v; a real alert waits up to %v", waited, timeout)
	}
	return receiverError(a.name, text, verdict)
}

// send calls the integration, survives its panic, and redacts its error.
func (a *attempt) send(ctx context.Context, alerts []*alert.Alert) (verdict notify.NotifyVerdict) {
	defer func() {
		if cause := recover(); cause != nil {
			verdict = notify.Unrecoverable(errors.New(redact(fmt.Errorf("the integration panicked: %v", cause))),
				notify.DefaultReason)
		}
	}()
	if a.config.trial {
		a.log(ctx, "notification withheld", alerts)
		return notify.Success()
	}
	var redirects redirectWatch
	verdict = a.integration.Notify(redirects.trace(ctx), alerts...)
	if !a.config.redirects.trustsRedirects(a.receiver, a.integration) {
		verdict = redirects.check(verdict)
	}
	switch {
	case verdict.Err() == nil:
		a.log(ctx, "notification delivered", alerts)
		return verdict
	case verdict.ShouldRetry():
		return notify.Retry(verdict.Delay(), a.redactError(ctx, verdict.Err(), alerts), verdict.Reason())
	}
	return notify.Unrecoverable(a.redactError(ctx, verdict.Err(), alerts), verdict.Reason())
}

func describe(receiver string, integration *notify.Integration) string {
	return fmt.Sprintf("%s of the receiver %q", integration, receiver)
}

// deliveryError returns the error of an attempt, without the receiver's reason, or nil.
func deliveryError(integration string, verdict notify.NotifyVerdict) error {
	err := verdict.Err()
	if err == nil {
		return nil
	}
	return receiverError(integration, summaryOf(err), verdict)
}

// summaryOf returns the text of an attempt's error without the receiver's reason.
func summaryOf(err error) string {
	if redacted, ok := errors.AsType[*redactedError](err); ok {
		return redacted.summary
	}
	return err.Error()
}

func receiverError(integration, text string, verdict notify.NotifyVerdict) error {
	kind := fault.Unavailable
	if verdict.Reason() == notify.RateLimitedReason {
		kind = fault.Exhausted
	}
	return fault.Newf(kind, "receiver_fails", "%s failed: %s", integration, text).WithRetryAfter(verdict.Delay())
}

// log logs what has become of a notification.
func (a *attempt) log(ctx context.Context, message string, alerts []*alert.Alert) {
	resolved := 0
	names := map[string]bool{}
	for _, one := range alerts {
		names[one.Name()] = true
		if one.Resolved() {
			resolved++
		}
	}
	group, _ := notify.GroupKey(ctx)
	a.logger.InfoContext(ctx, message, "receiver", a.receiver, "integration", a.integration.String(),
		"group", group, "alerts", strings.Join(slices.Sorted(maps.Keys(names)), ","),
		"firing", len(alerts)-resolved, "resolved", resolved)
}
