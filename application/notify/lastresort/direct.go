package lastresort

import (
	"context"
	"errors"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// resolutionAttemptsMax bounds the attempts to resolve the alert, to about an hour. Some webhooks reject resolutions.
const resolutionAttemptsMax = 60

var retryBackoff = backoff.Exponential{First: time.Second, Max: time.Minute}

// sendToAlertmanagers sends each state of the alert, and resends it while it fires. Their queues retry.
func (p *Pager) sendToAlertmanagers(ctx context.Context) {
	var sent *notification.Notification
	var sentAt time.Duration
	for outbound.Sleep(ctx, p.c.Timer, tick) {
		page := p.page.Load()
		now := p.c.Clock.Monotonic()
		if page == nil || (page == sent && (!page.Fires() || now-sentAt < rule.ResendInterval)) {
			continue
		}
		n := *page
		n.Until = new(rule.Group).ValidUntil(p.c.Clock.Now())
		p.c.Alertmanagers.Send([]notification.Notification{n})
		sent = page
		sentAt = now
	}
}

// sendToWebhook sends the newest state of the alert until the webhook accepts it.
func (p *Pager) sendToWebhook(ctx context.Context) {
	var attempted, done *notification.Notification
	failures := 0
	for wait := tick; outbound.Sleep(ctx, p.c.Timer, wait); {
		wait = tick
		page := p.page.Load()
		if page == done || p.c.Silencer.Mute(page.Labels) {
			continue
		}
		if !page.Fires() && (attempted == nil || (attempted == done && !done.Fires())) {
			continue // it ended while silenced
		}
		if page != attempted {
			attempted = page
			failures = 0
		}
		err := p.c.Webhook.Post(ctx, *page)
		if err == nil || errors.Is(err, outbound.ErrEmptyNotification) {
			done = page
			continue
		}
		p.c.Observer.TaskFailed("send the page of last resort to the webhook", err)
		failures++
		wait = max(retryBackoff.Delay(failures), fault.From(err).RetryAfter())
		if !page.Fires() && failures == resolutionAttemptsMax {
			done = page
		}
	}
}
