package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
)

// HistoryRequest selects outcomes of notifications.
type HistoryRequest struct {
	Range calendar.TimeRange // with both ends, from 1970 on
	Alert string             // unless empty, only notifications with an alert of this name
	Limit int                // of the entries; positive
}

// HistoryReply has outcomes of notifications, newest first.
type HistoryReply struct {
	Entries   []notification.HistoryEntry
	Truncated bool // the range has more than were read
}

// Notifications tests alert receivers, shows what they were told, and manages silences.
type Notifications interface {
	// History returns the outcomes that the nodes have stored, which they do shortly after each attempt.
	History(ctx context.Context, req HistoryRequest) (HistoryReply, error)
	// TryNotifying sends a test alert to every receiver, from a node that would send a real one, and returns their
	// responses. It returns Conflict (no_receiver) if there is none.
	TryNotifying(ctx context.Context) ([]notification.Response, error)
	// Silences returns all silences, those in force first. Expired ones are kept for some days.
	Silences(ctx context.Context) ([]silence.Silence, error)
	// Silence returns one. It returns NotFound (silence_unknown) if there is none with this id.
	Silence(ctx context.Context, id string) (silence.Silence, error)
	// SetSilence adds a silence, which has no id, or changes the one with its id, and returns the id. If the one that
	// is there selects other alerts or has ended, it stays as it was until now, and the new one gets another id.
	SetSilence(ctx context.Context, s silence.Silence) (id string, err error)
	// EndSilence expires a silence now, unless it has expired. It returns the errors of Silence.
	EndSilence(ctx context.Context, id string) error
}
