package router

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"sync/atomic"
	"time"

	"github.com/prometheus/alertmanager/alert"
	"github.com/prometheus/alertmanager/notify"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

const (
	// overdueAfter is when an attempt without a response counts as a failure, although it continues.
	overdueAfter = 10 * time.Second
	// abandonedMax is the number of abandoned attempts, each with a connection, at which an integration gets no new
	// one.
	abandonedMax = 32
)

// attempt is one call of an integration.
type attempt struct {
	name        string
	integration *notify.Integration
	abandoned   *atomic.Int64 // the integration's attempts that have outlived their context
	onOverdue   func(notify.NotifyVerdict)
	// onLateSuccess is called if the attempt succeeds after run has given it up.
	onLateSuccess func()
}

func (c *loadedConfig) newAttempt(receiver string, integration *notify.Integration) *attempt {
	a := &attempt{
		name: describe(receiver, integration), integration: integration,
		onOverdue: func(notify.NotifyVerdict) {}, onLateSuccess: func() {},
	}
	count, _ := c.abandoned.LoadOrStore(a.name, new(atomic.Int64))
	a.abandoned, _ = count.(*atomic.Int64)
	return a
}

// run sends once, and returns an error without secrets. It returns when ctx ends, which the e-mail integration does not
// once it is connected.
func (a *attempt) run(ctx context.Context, alerts ...*alert.Alert) notify.NotifyVerdict {
	if count := a.abandoned.Load(); count >= abandonedMax {
		return notify.Retry(0, fmt.Errorf("no response to %d earlier attempts", count), notify.DefaultReason)
	}
	done := make(chan notify.NotifyVerdict, 1)
	go func() { done <- a.send(ctx, alerts) }()
	overdue := time.After(overdueAfter)
	for {
		select {
		case verdict := <-done:
			return verdict
		case <-overdue:
			a.onOverdue(notify.Retry(0, fmt.Errorf("no response within %v", overdueAfter), notify.DefaultReason))
		case <-ctx.Done():
			a.abandoned.Add(1)
			go func() {
				defer a.abandoned.Add(-1)
				if verdict := <-done; verdict.Err() == nil {
					a.onLateSuccess()
				}
			}()
			return notify.Retry(0, fmt.Errorf("no response: %w", ctx.Err()), notify.DefaultReason)
		}
	}
}

// send calls the integration, survives its panic, and redacts its error.
func (a *attempt) send(ctx context.Context, alerts []*alert.Alert) (verdict notify.NotifyVerdict) {
	defer func() {
		if cause := recover(); cause != nil {
			verdict = notify.Unrecoverable(errors.New(redact(fmt.Errorf("the integration panicked: %v", cause))),
				notify.DefaultReason)
		}
	}()
	verdict = a.integration.Notify(ctx, alerts...)
	switch {
	case verdict.Err() == nil:
		return verdict
	case verdict.ShouldRetry():
		return notify.Retry(verdict.Delay(), errors.New(redact(verdict.Err())), verdict.Reason())
	}
	return notify.Unrecoverable(errors.New(redact(verdict.Err())), verdict.Reason())
}

func describe(receiver string, integration *notify.Integration) string {
	return fmt.Sprintf("%s of the receiver %q", integration, receiver)
}

func deliveryError(integration string, verdict notify.NotifyVerdict) error {
	if verdict.Err() == nil {
		return nil
	}
	return fault.Newf(fault.Unavailable, "receiver_fails", "%s failed: %v", integration, verdict.Err())
}

var (
	// urlPath matches a URL with its path, which is the secret of most chat services.
	urlPath = regexp.MustCompile(`(://[^/\s"]*)/[^\s"]+`)
	// responseBody matches where Alertmanager's errors quote a response. That may echo a secret, and those that come
	// from files or templates are not known here.
	responseBody = regexp.MustCompile(`(?s)(?:unexpected status code \d+|response from Slack|JSON response)(:? .*)`)
	// errorCode matches a body that is only a code, such as Slack's channel_not_found.
	errorCode = regexp.MustCompile(`^: [a-z]+(_[a-z]+)+\s*$`)
)

func redact(err error) string {
	text := err.Error()
	if at := responseBody.FindStringSubmatchIndex(text); at != nil && !errorCode.MatchString(text[at[2]:]) {
		text = text[:at[2]]
	}
	return urlPath.ReplaceAllString(target.ErrorText(text), "$1/…")
}
