package router

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/alertmanager/alert"
	"github.com/prometheus/alertmanager/eventrecorder"
	"github.com/prometheus/alertmanager/featurecontrol"
	"github.com/prometheus/alertmanager/nflog"
	"github.com/prometheus/alertmanager/nflog/nflogpb"
	"github.com/prometheus/alertmanager/notify"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/model"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
)

const (
	// firingKept is the least time for which the log remembers firing alerts, so that they are still resolved after a
	// long outage. resolvedKept is the time for a group without any.
	firingKept   = 24 * time.Hour
	resolvedKept = 15 * time.Minute
	// recordTimeout bounds the first attempt to record a delivery.
	recordTimeout = 5 * time.Second
)

var errNotOwner = errors.New("this node is not the router")

// integrationStage runs Alertmanager's last three stages for one integration: deduplicate, send with retries, record.
// They are built for each flush, since a notify.NotificationLog gets neither a context nor a readable key.
type integrationStage struct {
	*dispatcher
	receiver    string
	integration *notify.Integration
	metrics     *notify.Metrics
}

// Exec implements notify.Stage.
func (s *integrationStage) Exec(
	ctx context.Context, logger *slog.Logger, alerts ...*alert.Alert,
) (context.Context, []*alert.Alert, error) {
	group, _ := notify.GroupKey(ctx)
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %s", group, s.receiver, s.integration))
	key := hex.EncodeToString(sum[:16])
	last, err := s.term.LastSent(ctx, key)
	if err != nil {
		return ctx, nil, err
	}
	log := newEntryLog(last)
	to := &nflogpb.Receiver{
		GroupName: s.receiver, Integration: s.integration.Name(), Idx: uint32(s.integration.Index()),
	}
	ctx, alerts, err = notify.NewDedupStage(s.integration, log, to).
		Exec(ctx, logger, s.dropRepeatedEnds(alerts, log)...)
	if err != nil || len(alerts) == 0 {
		return ctx, nil, err
	}
	if !s.beginDelivery() {
		<-ctx.Done() // by Stop, which makes the dispatcher log no error
		return ctx, nil, ctx.Err()
	}
	defer s.deliveries.Done()
	sentAt := s.Clock.Now()
	if !sentAt.After(last.SentAt) { // the clock was set back
		sentAt = last.SentAt.Add(time.Microsecond)
	}
	record := func() error {
		setNotifies := notify.NewSetNotifiesStage(log, to, featurecontrol.NoopFlags{})
		if _, _, err := setNotifies.Exec(context.WithoutCancel(ctx), logger, alerts...); err != nil {
			return err
		}
		return s.record(ctx, key, log, alerts, sentAt)
	}
	guarded := &guardedNotifier{stage: s, group: groupID{s.receiver, group}, key: key, last: last.SentAt}
	guarded.onLateSuccess = func() {
		if s.Clock.Now().Sub(sentAt) >= resolvedKept { // a newer entry may have come and expired
			return
		}
		if err := record(); err != nil {
			logger.Warn("a late delivery cannot be recorded", "err", err)
		}
	}
	sender := notify.NewIntegration(guarded, s.integration, s.integration.Name(), s.integration.Index(), s.receiver)
	retry := notify.NewRetryStage(sender, s.receiver, s.metrics, eventrecorder.NopRecorder())
	if _, _, err := retry.Exec(ctx, logger, alerts...); err != nil {
		return ctx, nil, err
	}
	return ctx, alerts, record()
}

// dropRepeatedEnds drops the alerts that resolved before this dispatcher started, unless the integration believes that
// they fire: it has been told of their end, or was never told of them.
func (s *integrationStage) dropRepeatedEnds(alerts []*alert.Alert, log *entryLog) []*alert.Alert {
	isOldEnd := func(a *alert.Alert) bool { return a.Resolved() && a.UpdatedAt.Equal(s.started) }
	if !slices.ContainsFunc(alerts, isOldEnd) || len(log.last.Firing) < len(log.entry.GetFiringAlerts()) {
		return alerts
	}
	firing := make(map[model.Fingerprint]bool, len(log.last.Firing))
	for _, a := range log.last.Firing {
		firing[toLabelSet(a.Labels).Fingerprint()] = true
	}
	return slices.DeleteFunc(slices.Clone(alerts), func(a *alert.Alert) bool {
		return isOldEnd(a) && !firing[a.Fingerprint()]
	})
}

// record stores what was delivered, even if the flush has been cancelled since.
func (s *integrationStage) record(
	ctx context.Context, key string, log *entryLog, alerts []*alert.Alert, sentAt time.Time,
) error {
	now := s.Clock.Now()
	log.entry.Timestamp = timestamppb.New(now)
	state, err := proto.Marshal(log.entry)
	if err != nil {
		return fmt.Errorf("encode a log entry: %w", err)
	}
	entry := routing.LogEntry{SentAt: sentAt, ExpiresAt: now.Add(resolvedKept), State: state}
	members, _ := ctx.Value(membersKey{}).(map[model.Fingerprint]member)
	for _, a := range alerts {
		if m, found := members[a.Fingerprint()]; found && m.original.IsFiring() {
			entry.Firing, entry.ExpiresAt = append(entry.Firing, m.original), now.Add(max(log.expiry, firingKept))
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	s.term.Record(ctx, key, entry)
	return nil
}

// entryLog is a notify.NotificationLog with the one entry that a flush needs.
type entryLog struct {
	last   routing.LogEntry
	entry  *nflogpb.Entry // nil if there is none
	expiry time.Duration
}

// newEntryLog treats an entry that cannot be decoded as missing, which repeats a notification rather than losing one.
func newEntryLog(last routing.LogEntry) *entryLog {
	l := &entryLog{last: last, entry: &nflogpb.Entry{}}
	if len(last.State) == 0 || proto.Unmarshal(last.State, l.entry) != nil {
		l.entry = nil
	}
	return l
}

// Query implements notify.NotificationLog.
func (l *entryLog) Query(...nflog.QueryParam) ([]*nflogpb.Entry, error) {
	if l.entry == nil {
		return nil, nflog.ErrNotFound
	}
	return []*nflogpb.Entry{l.entry}, nil
}

// Log implements notify.NotificationLog. Only an nflog.Log can read the data of an nflog.Store, such as Slack's thread.
func (l *entryLog) Log(
	to *nflogpb.Receiver, group string, firing, resolved, muted []uint64, store *nflog.Store, expiry time.Duration,
) error {
	scratch, err := nflog.New(nflog.Options{Retention: time.Hour, Metrics: prometheus.NewRegistry()})
	if err != nil {
		return err
	}
	if err := scratch.Log(to, group, firing, resolved, muted, store, 0); err != nil {
		return err
	}
	entries, err := scratch.Query(nflog.QGroupKey(group), nflog.QReceiver(to))
	if err != nil {
		return err
	}
	l.entry, l.expiry = entries[0], expiry
	return nil
}

// guardedNotifier lets an integration send only while this node is the router, and notes the outcome of each attempt.
type guardedNotifier struct {
	stage         *integrationStage
	group         groupID
	key           string
	last          time.Time // SentAt of the entry against which the flush was deduplicated
	retries       bool
	onLateSuccess func()
}

// Notify implements notify.Notifier.
func (g *guardedNotifier) Notify(ctx context.Context, alerts ...*alert.Alert) notify.NotifyVerdict {
	s := g.stage
	if g.retries { // the process may have been paused since, and another node may have sent
		last, err := s.term.LastSent(ctx, g.key)
		if err != nil {
			return notify.Retry(0, err, notify.DefaultReason)
		}
		if last.SentAt.After(g.last) {
			return notify.Unrecoverable(errors.New("another node has notified of the group"), notify.DefaultReason)
		}
	}
	g.retries = true
	s.attempts.Add(1)
	defer s.attempts.Add(-1)
	if !s.maySend() {
		return notify.Retry(0, errNotOwner, notify.DefaultReason)
	}
	a := s.engine.config.newAttempt(s.receiver, s.integration)
	report := func(verdict notify.NotifyVerdict) { s.setFailure(g.group, a.name, deliveryError(a.name, verdict)) }
	a.onOverdue, a.onLateSuccess = report, g.onLateSuccess
	verdict := a.run(ctx, alerts...)
	if !errors.Is(ctx.Err(), context.Canceled) {
		report(verdict)
	}
	return verdict
}
