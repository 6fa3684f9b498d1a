package metric

import "github.com/raftmetrics/raftmetrics/domain/fault"

// The metrics in which the cluster keeps its monitoring state. A client that writes to them can mute alerts.
const (
	// JournalName has a sample for each finished evaluation of a rule group. The value is its duration in seconds.
	JournalName = "__rules__"
	// AlertStateName holds the alert state that a node needs after a failover.
	AlertStateName = "__alerts__"
	// NotificationLedgerName has the progress of each alert's notifications.
	NotificationLedgerName = "__notices__"
	// NotificationStoreName has the other state of notifiers, such as the contents of queued notifications.
	NotificationStoreName = "__notifications__"
	// ScrapeLogName has a sample for each scrape that the cluster has performed itself.
	ScrapeLogName = "__scrapes__"
)

// IsClusterState reports whether the metric holds monitoring state of the cluster.
func (n Metric) IsClusterState() bool {
	switch n.text {
	case JournalName, AlertStateName, NotificationLedgerName, NotificationStoreName, ScrapeLogName:
		return true
	default:
		return false
	}
}

// IsClusterState reports whether the series belongs to a metric that holds monitoring state of the cluster.
func (s Series) IsClusterState() bool { return !s.IsLazy() && s.Name().IsClusterState() }

// CheckWritable returns Forbidden (series_not_allowed) if the metric holds monitoring state of the cluster.
func (n Metric) CheckWritable() error {
	if !n.IsClusterState() {
		return nil
	}
	return fault.Newf(fault.Forbidden, "series_not_allowed",
		"the metric %s holds the cluster's own state, which only a token with the scope admin may import; "+
			"use another name",
		n)
}
