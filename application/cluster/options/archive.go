package options

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Archives changes the settings of the archive.
type Archives interface {
	// Set is that of inbound.Archive.
	Set(ctx context.Context, req inbound.ArchiveRequest) (inbound.ArchiveStatus, error)
}

// ArchiveAge is the Option ARCHIVE_AFTER or ARCHIVE_KEEP_LOCAL. It concerns only the archive of ARCHIVE_URL.
type ArchiveAge struct {
	IsKeepLocal bool
	IsSet       bool
	Settings    archive.Settings // of the node's options
	Admin       Archives
}

// Name implements Option.
func (a ArchiveAge) Name() string {
	if a.IsKeepLocal {
		return "ARCHIVE_KEEP_LOCAL"
	}
	return "ARCHIVE_AFTER"
}

func (a ArchiveAge) of(s archive.Settings) time.Duration {
	if a.IsKeepLocal {
		return s.KeepLocal
	}
	return s.After
}

// Value implements Option.
func (a ArchiveAge) Value() string {
	if !a.IsSet || a.Settings.URL == "" {
		return ""
	}
	return metric.FormatRetention(a.of(a.Settings))
}

// InForce implements Option.
func (a ArchiveAge) InForce(state *cluster.State) string {
	return metric.FormatRetention(a.of(state.Archive().Settings))
}

// Original implements Option. The state does not say whether a command has set an age, so only the default counts.
func (a ArchiveAge) Original(_, state *cluster.State) string {
	defaults := archive.Settings{After: archive.AfterDefault, KeepLocal: archive.KeepLocalDefault}
	if a.of(state.Archive().Settings) != a.of(defaults) {
		return ""
	}
	return a.InForce(state)
}

// Extend implements Option.
func (a ArchiveAge) Extend(ctx context.Context, state *cluster.State, _ string) error {
	s, age := state.Archive().Settings, a.of(a.Settings)
	if s.URL != a.Settings.URL || age <= a.of(s) {
		return nil
	}
	request := inbound.ArchiveRequest{KeepLocal: max(age, s.KeepLocal)}
	if !a.IsKeepLocal {
		request.After = age
	}
	_, err := a.Admin.Set(ctx, request)
	return err
}

// Command implements Option.
func (a ArchiveAge) Command(state *cluster.State, _ string) string {
	switch s := state.Archive().Settings; {
	case s.URL != a.Settings.URL || a.of(s) == a.of(a.Settings):
		return ""
	case a.IsKeepLocal && a.Settings.KeepLocal < s.After:
		return "raftmetrics archive set --after " + metric.FormatRetention(a.Settings.After) +
			" --keep-local " + a.Value()
	case a.IsKeepLocal:
		return "raftmetrics archive set --keep-local " + a.Value()
	}
	return "raftmetrics archive set --after " + a.Value()
}
