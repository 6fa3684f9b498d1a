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

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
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
		Exec(ctx, logger, s.dropRepeatedEnds(ctx, alerts, log)...)
	if err != nil || len(alerts) == 0 {
		return ctx, nil, err
	}
	due := s.dropStaleRepeats(ctx, alerts)
	if len(due) == 0 {
		s.extend(ctx, key, last)
		return ctx, nil, nil
	}
	// The receiver's time begins after the first check, which on a slow cluster could use all of it in each flush.
	confirmed, checkErr := s.term.Confirm(ctx, key)
	if ctx.Err() != nil {
		return ctx, nil, ctx.Err()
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
	if checkErr == nil {
		guarded.confirmed = &confirmed
	}
	guarded.endAttempt = func() {}
	defer func() { guarded.endAttempt() }()
	guarded.onLateSuccess = func() {
		if s.Clock.Now().Sub(sentAt) >= resolvedKept { // a newer entry may have come and expired
			return
		}
		if err := record(); err != nil {
			logger.Warn("a late delivery cannot be recorded", "err", err)
		}
	}
	sender := notify.NewIntegration(guarded, s.integration, s.integration.Name(), s.integration.Index(), s.receiver)
	retry := notify.NewRetryStage(sender, s.receiver, s.Metrics.stages, eventrecorder.NopRecorder())
	timeout, _ := ctx.Value(sendTimeoutKey{}).(time.Duration)
	sending, cancel := context.WithTimeout(notify.WithGroupKey(ctx, s.term.GroupKeyPrefix()+group), timeout)
	defer cancel()
	if _, _, err := retry.Exec(sending, logger, due...); err != nil {
		return ctx, nil, err
	}
	return ctx, alerts, record()
}

// dropStaleRepeats drops the alerts that nobody evaluates from a notification that only repeats the last one, so that a
// dead man's switch notices. It returns nothing if no firing alert is left.
func (s *integrationStage) dropStaleRepeats(ctx context.Context, alerts []*alert.Alert) []*alert.Alert {
	if reason, _ := notify.NotificationReason(ctx); reason != notify.ReasonRepeatIntervalElapsed {
		return alerts
	}
	members, _ := ctx.Value(membersKey{}).(map[model.Fingerprint]member)
	alerts = slices.DeleteFunc(slices.Clone(alerts), func(a *alert.Alert) bool {
		return s.term.IsStale(new(members[a.Fingerprint()].original))
	})
	if !slices.ContainsFunc(alerts, func(a *alert.Alert) bool { return !a.Resolved() }) {
		return nil
	}
	return alerts
}

// extend keeps an entry that no repeat renews. If it expired, its alerts would be sent as new ones.
func (s *integrationStage) extend(ctx context.Context, key string, entry routing.LogEntry) {
	now := s.Clock.Now()
	if entry.ExpiresAt.Sub(now) > firingKept/2 {
		return
	}
	entry.SentAt = entry.SentAt.Add(time.Microsecond)
	entry.ExpiresAt = now.Add(firingKept)
	s.term.Record(ctx, key, entry)
}

// dropRepeatedEnds drops the alerts that resolved before this dispatcher heard from their source, unless the
// integration believes that they fire: it has been told of their end, or was never told of them.
func (s *integrationStage) dropRepeatedEnds(ctx context.Context, alerts []*alert.Alert, log *entryLog) []*alert.Alert {
	members, _ := ctx.Value(membersKey{}).(map[model.Fingerprint]member)
	isOldEnd := func(a *alert.Alert) bool {
		return a.Resolved() && (a.UpdatedAt.Equal(s.started) || members[a.Fingerprint()].original.Inherited)
	}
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
	} else if last.RepeatDue {
		l.entry.Timestamp = timestamppb.New(time.Time{})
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
	last          time.Time         // SentAt of the entry against which the flush was deduplicated
	confirmed     *routing.LogEntry // the result of the check for the first attempt, until that begins
	onLateSuccess func()
	endAttempt    func() // of the last one; a success ends when it is recorded
}

// confirm returns the log entry as of right before an attempt.
func (g *guardedNotifier) confirm(ctx context.Context) (routing.LogEntry, error) {
	if first := g.confirmed; first != nil {
		g.confirmed = nil
		return *first, nil
	}
	return g.stage.term.Confirm(ctx, g.key)
}

// Notify implements notify.Notifier.
func (g *guardedNotifier) Notify(ctx context.Context, alerts ...*alert.Alert) notify.NotifyVerdict {
	s := g.stage
	last, err := g.confirm(ctx)
	if err != nil { // Alerts on failing receivers ignore this reason.
		return notify.Retry(0, err, notify.ContextCanceledReason)
	}
	if last.SentAt.After(g.last) {
		return notify.Unrecoverable(errors.New("another node has notified of the group"), notify.ContextCanceledReason)
	}
	s.attempts.Add(1)
	defer s.attempts.Add(-1)
	if !s.maySend() {
		return notify.Retry(0, errNotOwner, notify.ContextCanceledReason)
	}
	a := s.newAttempt(s.engine.config, s.receiver, s.integration)
	show := func(verdict notify.NotifyVerdict) { s.setFailure(g.group, a.name, deliveryError(a.name, verdict)) }
	report := func(verdict notify.NotifyVerdict) {
		show(verdict)
		s.term.Attempted(notification.Response{Receiver: a.name, Err: deliveryError(a.name, verdict)})
	}
	a.onOverdue = show
	a.onHanging = report
	a.onLateSuccess = g.onLateSuccess
	g.endAttempt = s.term.BeginAttempt(g.key)
	verdict := a.run(ctx, alerts...)
	if verdict.Err() != nil {
		g.endAttempt()
	}
	if !errors.Is(ctx.Err(), context.Canceled) {
		report(verdict)
	}
	return verdict
}
