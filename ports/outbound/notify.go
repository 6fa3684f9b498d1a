package outbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Alertmanagers are the external servers that group and route alerts.
type Alertmanagers interface {
	// Send queues notifications for each of them, and returns at once. A full queue drops its oldest ones: they are
	// resent for as long as their alerts fire.
	Send(notifications []notification.Notification)
	// Try sends a notification to each of them now, and returns their responses.
	Try(ctx context.Context, n notification.Notification) []notification.Response
	// Count returns, at once, how many there are.
	Count() int
	// Failing returns, at once, those whose last request failed. If some are configured and none is discovered, it
	// returns one item that says so.
	Failing() []notification.Response
}

// ErrEmptyNotification says that no request was made, because the webhook's template renders only white space.
var ErrEmptyNotification = fault.New(fault.Unprocessable, "template_empty",
	"the webhook's template renders only white space for this alert, so nothing is sent")

// Webhook is the URL that receives a request for each state change of an alert.
type Webhook interface {
	// Post returns nil once the receiver has accepted the notification, and ErrEmptyNotification if there is nothing to
	// send. After an error that is not transient (see fault.IsTransient), the receiver will reject the same request
	// again. A rate limit is Exhausted, and any error may carry a RetryAfter. No error contains the URL.
	Post(ctx context.Context, n notification.Notification) error
}

// NotificationHistory keeps who was told of which alerts.
type NotificationHistory interface {
	// Record notes the outcome of an attempt that has just ended, and sets its Time and Node. It never blocks or fails.
	Record(o notification.Attempt)
}

// HeartbeatReceiver is the external service that raises an alarm when requests stop.
type HeartbeatReceiver interface {
	// Ping sends one request. Its errors are those of Webhook.Post.
	Ping(ctx context.Context) error
}

// AlertDecorator adds what receivers see of an alert besides the output of its rule. Its methods return at once.
type AlertDecorator interface {
	// Labels returns the labels after external_labels and alert_relabel_configs, or false if those drop the alert.
	Labels(labels map[string]string) (map[string]string, bool)
	// GeneratorURL returns the URL of a page that graphs an expression.
	GeneratorURL(expression string) string
}

// AlertingGroups knows where the groups of alerting rules are. Its methods return at once.
type AlertingGroups interface {
	// Owns reports whether this node sends the notifications of a group. A removed group has an owner too.
	Owns(key rule.Key) bool
	// Owned returns the groups with alerting rules that this node has and owns.
	Owned() []rule.Key
	// Removed returns those of the groups of which it is certain that no node has them any more.
	Removed(keys []rule.Key) []rule.Key
}

// Silencer knows the silences of the cluster.
type Silencer interface {
	// Mute reports, at once, whether an active silence matches the labels.
	Mute(labels map[string]string) bool
}

// LedgerKey identifies an alert in the NotificationLedger.
type LedgerKey struct {
	Group rule.Key
	Alert string // see notification.AlertID
}

// LedgerEntry is the stored progress of an alert's webhook notifications.
type LedgerEntry struct {
	LedgerKey
	notification.Progress
	// Version is the time of the write, and grows with each write of the key. It is 0 if nothing is stored.
	Version metric.Timestamp
}

// NotificationLedger stores, replicated, how far the webhook notifications of each alert have come. Entries are subject
// to retention, so their writers renew those that are still needed every 30 minutes.
type NotificationLedger interface {
	// Read returns the entries that match the non-empty fields of key. It is linearizable.
	Read(ctx context.Context, key LedgerKey) ([]LedgerEntry, error)
	// Write stores entries, each of which has the newest Version that the caller knows, and sets their new Versions.
	// After an error any of them may be stored.
	Write(ctx context.Context, entries []LedgerEntry) error
	// Probe reports whether this node can write an entry. It stores the entry again under its Version, so it replaces
	// no newer one.
	Probe(ctx context.Context, entry LedgerEntry) error
	// DeleteBefore deletes the samples of one of the metrics that hold alerting state, up to a time.
	DeleteBefore(ctx context.Context, metricName string, before metric.Timestamp) error
}

// NotificationRecord is a value in the NotificationStore.
type NotificationRecord struct {
	Key   string // unique in its kind
	Value []byte // empty: the record is deleted
	// Version is the time of the write, and grows with each write of the key. It is 0 if none is known.
	Version metric.Timestamp
	// AsOf, unless zero, is the time that Save gives the write instead of the present. Later writes win over it, even
	// if they were stored first.
	AsOf metric.Timestamp
}

// NotificationStore is a replicated key-value store for the state of notifiers. Each record is atomic, and the last
// write wins. A record expires 7 days after its last write, or by retention, so its writer renews it every 30 minutes
// while it is needed.
type NotificationStore interface {
	// Load returns the records of a kind that have the keys, or all of the kind if there are no keys. It is
	// linearizable. It skips damaged records, and reports them to the operator.
	Load(ctx context.Context, kind string, keys ...string) ([]NotificationRecord, error)
	// ReportDamaged reports a loaded record whose value cannot be decoded, without blocking.
	ReportDamaged(kind string, record NotificationRecord)
	// Save stores records, each of which has the newest Version that the caller knows, and sets their new Versions.
	// After an error any of them may be stored. It skips a record of more than 256 KiB after compression, whose
	// Version stays, and returns TooLarge (record_too_large) once the others are stored.
	Save(ctx context.Context, kind string, records []NotificationRecord) error
}
