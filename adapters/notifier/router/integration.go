package router

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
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
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/target"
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
	to := &nflogpb.Receiver{GroupName: s.receiver, Integration: s.integration.Name(), Idx: uint32(s.integration.Index())}
	ctx, alerts, err = notify.NewDedupStage(s.integration, log, to).Exec(ctx, logger, s.dropRepeatedEnds(alerts, log)...)
	if err != nil || len(alerts) == 0 {
		return ctx, nil, err
	}
	if !s.beginDelivery() {
		<-ctx.Done() // by Stop, which makes the dispatcher log no error
		return ctx, nil, ctx.Err()
	}
	defer s.deliveries.Done()
	guarded := &guardedNotifier{stage: s, key: key, last: last.SentAt}
	sender := notify.NewIntegration(guarded, s.integration, s.integration.Name(), s.integration.Index(), s.receiver)
	sentAt := s.Clock.Now()
	ctx, alerts, err = notify.MultiStage{
		notify.NewRetryStage(sender, s.receiver, s.metrics, eventrecorder.NopRecorder()),
		notify.NewSetNotifiesStage(log, to, featurecontrol.NoopFlags{}),
	}.Exec(ctx, logger, alerts...)
	if err != nil {
		return ctx, nil, err
	}
	if !sentAt.After(last.SentAt) { // the clock was set back
		sentAt = last.SentAt.Add(time.Microsecond)
	}
	return ctx, alerts, s.record(ctx, key, log, alerts, sentAt)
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
	stage   *integrationStage
	key     string
	last    time.Time // SentAt of the entry against which the flush was deduplicated
	retries bool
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
	if !s.maySend() {
		return notify.Retry(0, errNotOwner, notify.DefaultReason)
	}
	verdict := attempt(ctx, s.integration, alerts)
	if !errors.Is(ctx.Err(), context.Canceled) {
		name := describe(s.receiver, s.integration)
		s.setFailure(name, deliveryError(name, verdict))
	}
	return verdict
}

// attempt sends once, and returns an error without secrets. It returns when ctx ends, which the e-mail integration does
// not once it is connected, and survives a panic of the integration.
func attempt(ctx context.Context, integration *notify.Integration, alerts []*alert.Alert) notify.NotifyVerdict {
	done := make(chan notify.NotifyVerdict, 1)
	go func() {
		defer func() {
			if cause := recover(); cause != nil {
				done <- notify.Unrecoverable(fmt.Errorf("the integration panicked: %v", cause), notify.DefaultReason)
			}
		}()
		done <- integration.Notify(ctx, alerts...)
	}()
	var verdict notify.NotifyVerdict
	select {
	case verdict = <-done:
	case <-ctx.Done():
		return notify.Retry(0, fmt.Errorf("no response: %w", ctx.Err()), notify.DefaultReason)
	}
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

// urlPath matches a URL with its path, which is the secret of most chat services.
var urlPath = regexp.MustCompile(`(://[^/\s"]*)/[^\s"]+`)

func redact(err error) string {
	return urlPath.ReplaceAllString(target.ErrorText(err.Error()), "$1/…")
}
