package outbound

import (
	"context"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// Notifier turns the alerts of rule groups into notifications.
type Notifier interface {
	// Notify takes a group's alerts as of its newest evaluation: all that fire, and those that resolved recently. The
	// node that evaluates the group calls it once the evaluation is stored, but not for catch-up evaluations. During a
	// long catch-up, it calls it with what fires now and what fired before. An alert that fired at an earlier call, on
	// any node, and is missing now is resolved. It returns at once, and retains no argument that it could modify.
	Notify(group rule.Group, at time.Time, alerts []rule.Alert)
}

// RuleEngine evaluates the expressions of rules. It is safe for concurrent use.
type RuleEngine interface {
	// Record returns the results of r, a recording rule of g, as of a time, with its labels. Each series occurs once.
	//
	// The kind of an error says whether it is transient (see fault.IsTransient); other errors are the rule's own.
	Record(ctx context.Context, g *rule.Group, r *rule.Rule, at time.Time) ([]rule.Sample, error)
	// Alert returns what r, an alerting rule of g, finds: with labels, annotations and values, but without states and
	// times. Errors are as those of Record.
	Alert(ctx context.Context, g *rule.Group, r *rule.Rule, at time.Time) (rule.Alerts, error)
	// Inputs returns the selectors of r's expression. It omits those with the modifier @, and those that cannot be
	// evaluated.
	Inputs(r *rule.Rule) []rule.Input
	// Reads returns the metrics that r reads, or false if it may read any.
	Reads(r *rule.Rule) (metrics []string, known bool)
}

// BackfillEngine computes what recording rules would have recorded. It is safe for concurrent use.
type BackfillEngine interface {
	// Reads is that of RuleEngine.
	Reads(r *rule.Rule) (metrics []string, known bool)
	// Inputs is that of RuleEngine.
	Inputs(r *rule.Rule) []rule.Input
	// Lookback returns how old the samples may be that r reads. It returns Unprocessable if r cannot be backfilled.
	Lookback(r *rule.Rule) (time.Duration, error)
	// RecordRange calls use once with each series that r, a recording rule of g, would have recorded at from and at
	// every interval of g after it until to. use must not retain its argument. The errors are those of
	// RuleEngine.Record, and Unprocessable (too_many_samples, question_too_large) or Timeout if the range is too large.
	RecordRange(
		ctx context.Context, g *rule.Group, r *rule.Rule, from, to time.Time, use func(rule.SeriesResult) error,
	) error
}

// RuleParser parses and edits rule files. file becomes the File of their groups, and errors name it.
type RuleParser interface {
	// Parse returns the groups of a file. It accepts whatever an earlier release has stored.
	Parse(file string, content []byte) ([]rule.Group, error)
	// Check returns an error if a new file has something that could never be evaluated, or that some node could not
	// load. It fails early on files for which Parse would take long.
	Check(file string, content []byte) error
	// Unwrap converts a PrometheusRule or a rule file of Mimir to a rule file that every release can load. It returns
	// other content unchanged. The offset that aligns a group depends on file.
	Unwrap(file string, content []byte) ([]byte, error)
	// WithGroup returns content, which may be nil, with a group added or in place of the one with its name. It checks
	// the new group as Check does.
	WithGroup(file string, content, group []byte) (edited []byte, name string, err error)
	// WithoutGroup returns content without the named group, nil if no group is left, or rule.ErrNoGroup.
	WithoutGroup(content []byte, group string) ([]byte, error)
	// WithEdit returns content, which may be nil, after an edit; nil if no group is left; or rule.ErrChanged. It checks
	// the new rule as Check does.
	WithEdit(file string, content []byte, edit rule.Edit) ([]byte, error)
}

// RuleObserver receives the events of rule evaluation. No method may block.
type RuleObserver interface {
	TaskObserver
	// RuleGroupWaits is that of Observer.
	RuleGroupWaits(group rule.Key, w rule.Wait)
	// Evaluated reports a stored evaluation of a group.
	Evaluated(g rule.GroupStatus)
}
