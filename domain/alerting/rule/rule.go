// Package rule defines groups of recording and alerting rules, their alerts and their status.
package rule

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Group is a group of rules, which are evaluated in order at the same timestamp.
type Group struct {
	File        string // the path of its rule file as configured, or "api/NAME" if it was set through the API
	Name        string // unique in File
	Interval    time.Duration
	QueryOffset time.Duration // how far before the time of an evaluation its queries run
	Limit       int           // the most series or alerts that a rule may produce; 0: no limit
	Rules       []Rule
}

// ErrNoGroup is returned for a group that a file does not have. Grafana recognizes it by its message.
var ErrNoGroup = fault.New(fault.NotFound, "group_unknown", "group does not exist")

// apiFolder prefixes the names of the files that are set through the API.
const apiFolder = "api/"

// MonitorName is the name of the rule file with the alerts about the cluster itself.
const MonitorName = "raftmetrics"

// MonitorsCluster reports whether the group has the alerts about the cluster itself.
func (g *Group) MonitorsCluster() bool { return g.File == FileOfAPI(MonitorName) }

// FileOfAPI returns the File of groups that were set through the API under a name.
func FileOfAPI(name string) string { return apiFolder + name }

// Rule is a recording rule, which has Record, or an alerting rule, which has Alert.
type Rule struct {
	Record, Alert string
	Expression    string
	Labels        map[string]string
	Annotations   map[string]string
	For           time.Duration // how long an alert is pending before it fires
	KeepFiringFor time.Duration // how long it keeps firing after the expression last selected it
}

// TemplateActionsMax bounds the number of actions in one template. Nested actions use stack in the parser.
const TemplateActionsMax = 10_000

// RecordedMetric returns the metric that a recording rule writes, or an error if it may not write one of that name.
func (r *Rule) RecordedMetric() (metric.Metric, error) {
	name, err := metric.New(r.Record)
	if err != nil {
		return metric.Metric{}, err
	}
	return name, name.CheckWritable()
}

// State is the state of an alert, or the most severe one of a rule's alerts.
type State string

// The states, as Prometheus names them.
const (
	Inactive State = "inactive" // of an alert: it has resolved
	Pending  State = "pending"
	Firing   State = "firing"
)

// Alert is one label set for which an alerting rule's expression has a result, or recently had one.
type Alert struct {
	Labels          map[string]string // with alertname
	Annotations     map[string]string
	State           State
	Value           float64
	ActiveAt        time.Time // the first evaluation that selected it
	FiredAt         time.Time // zero while it is pending
	ResolvedAt      time.Time // zero while it is pending or firing
	KeepFiringSince time.Time // zero while the expression selects it
}

// GroupStatus is a group as the node that evaluates it sees it.
type GroupStatus struct {
	Group
	Node           string // the node that evaluates it; empty if none does
	LastEvaluation time.Time
	Took           time.Duration
	Missing        int       // evaluations that are overdue
	Skipped        int       // evaluations that were skipped recently
	FirstSkipped   time.Time // the first of them; only the node itself knows it
	Wait           Wait
	Rules          []Status
}

// Status is a rule as the node that evaluates it sees it.
type Status struct {
	Rule
	State          State // Inactive for a recording rule
	Error          string
	Warning        string // why the rule misses series; added by the node that serves the status
	LastEvaluation time.Time
	Took           time.Duration
	Alerts         []Alert
}
