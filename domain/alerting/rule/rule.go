// Package rule has groups of recording and alerting rules, their alerts, and what people see of both.
package rule

import (
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Group is a group of rules, which are evaluated one after the other as of the same time.
type Group struct {
	File        string // where it stands: a rule file's path as its configuration names it, or "api/NAME" if it was set over the API
	Name        string // unique in File
	Interval    time.Duration
	QueryOffset time.Duration // how long before the time of an evaluation its samples are
	Limit       int           // the most series or alerts that a rule may have; 0: any number
	Rules       []Rule
}

// apiFolder is where the files that are set over the API seem to be.
const apiFolder = "api/"

// MonitorName is the name of the rule file with the alerts about the cluster itself.
const MonitorName = "raftmetrics"

// MonitorsCluster reports whether the group has the alerts about the cluster itself.
func (g *Group) MonitorsCluster() bool { return g.File == FileOfAPI(MonitorName) }

// FileOfAPI returns the File of groups that were set over the API under a name.
func FileOfAPI(name string) string { return apiFolder + name }

// Rule is a recording rule, which has Record, or an alerting rule, which has Alert.
type Rule struct {
	Record, Alert string
	Expression    string
	Labels        map[string]string
	Annotations   map[string]string
	For           time.Duration // how long an alert is pending before it fires
	KeepFiringFor time.Duration // how long it goes on after the expression has selected it for the last time
}

// TemplateActionsMax bounds the actions in one template. Nested ones take stack in the parser.
const TemplateActionsMax = 10_000

// RecordedMetric returns the metric that a recording rule writes, or an error if it may not write one of that name.
func (r *Rule) RecordedMetric() (metric.Metric, error) {
	name, err := metric.New(r.Record)
	if err != nil {
		return metric.Metric{}, err
	}
	return name, name.CheckWritable()
}

// State is the state of an alert, or the worst one of a rule's alerts.
type State string

// The states, as Prometheus names them.
const (
	Inactive State = "inactive" // of an alert: it has ended
	Pending  State = "pending"
	Firing   State = "firing"
)

// Alert is one set of labels for which an alerting rule's expression has a result, or had one lately.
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
	Node           string // that evaluates it; empty if none does
	LastEvaluation time.Time
	Took           time.Duration
	Missing        int // evaluations that are due
	LeftOut        int // evaluations that were due for too long, since the node took the group over
	Rules          []Status
}

// Status is a rule as the node that evaluates it sees it.
type Status struct {
	Rule
	State          State // Inactive for a recording rule
	Error          string
	LastEvaluation time.Time
	Took           time.Duration
	Alerts         []Alert
}
