package authz

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// History implements inbound.Notifications.
func (a *Administration) History(ctx context.Context, req inbound.HistoryRequest) (inbound.HistoryReply, error) {
	return guard(ctx, func(ctx context.Context) (inbound.HistoryReply, error) {
		return a.next.Notifications.History(ctx, req)
	})
}

// TryNotifying implements inbound.Notifications.
func (a *Administration) TryNotifying(ctx context.Context) ([]notification.Response, error) {
	return guard(ctx, a.next.Notifications.TryNotifying)
}

// Silences implements inbound.Notifications.
func (a *Administration) Silences(ctx context.Context) ([]silence.Silence, error) {
	return guard(ctx, a.next.Notifications.Silences)
}

// Silence implements inbound.Notifications.
func (a *Administration) Silence(ctx context.Context, id string) (silence.Silence, error) {
	return guard(ctx, func(ctx context.Context) (silence.Silence, error) {
		return a.next.Notifications.Silence(ctx, id)
	})
}

// SetSilence implements inbound.Notifications.
func (a *Administration) SetSilence(ctx context.Context, s silence.Silence) (string, error) {
	return guard(ctx, func(ctx context.Context) (string, error) { return a.next.Notifications.SetSilence(ctx, s) })
}

// EndSilence implements inbound.Notifications.
func (a *Administration) EndSilence(ctx context.Context, id string) error {
	return guardErr(ctx, func() error { return a.next.Notifications.EndSilence(ctx, id) })
}
