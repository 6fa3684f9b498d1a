package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// RuleOverview is what the cluster's nodes know of their rules.
type RuleOverview struct {
	rule.Report // merged
	// nodes that did not respond, with the reasons, unless others have taken over all their groups
	Missing map[string]string
}

// RuleFile is a rule file that was set over the API.
type RuleFile struct {
	Name   string
	Text   []byte       // as it is stored; nobody may change it
	Groups []rule.Group // in their order
}

// BackfillRequest selects the recording rules and the time range to backfill.
type BackfillRequest struct {
	File     string // the name of a file that was set over the API, or the File of groups
	Group    string // of the file; empty: all
	From, To metric.Timestamp
	// Overwrite is how many samples in the target metrics that no rule wrote the caller accepts. They are kept.
	Overwrite int64
	// Watch is called before each part of the work, with its time range. The part runs in the returned context and ends
	// with a call of done, which returns the error to continue with.
	Watch func(ctx context.Context, from, to metric.Timestamp) (part context.Context, done func(error) error)
}

// BackfillReply says what was recorded.
type BackfillReply struct {
	Samples  int
	Skipped  int // results that were not written, because their period has one at another time
	Kept     int // stored results that were not reproduced, and stay because their input may have expired
	Complete bool
	Next     metric.Timestamp // if incomplete: everything before is stored, so resume from here
	Later    []BackfillStart  // rules that begin later than requested
	Leftover []Leftover       // ascending by series; at most LeftoversMax
}

// LeftoversMax bounds the series that a backfill reports as left over.
const LeftoversMax = 100

// Leftover is the stored samples of a series at a rule's timestamps that its backfill did not reproduce. They are kept,
// because they may be another writer's, or all that remains of deleted input.
type Leftover struct {
	Series   metric.Series
	Samples  int
	From, To metric.Timestamp // of the first and the last
}

// BackfillStart is a rule whose backfill begins later, because earlier samples that it reads have expired.
type BackfillStart struct {
	Group, Record string
	From          metric.Timestamp
}

// Rules shows what is evaluated, and keeps the rule files that are set over the API.
type Rules interface {
	// Groups returns each group of the cluster once, as the node that evaluates it sees it, by file and name.
	Groups(ctx context.Context) (RuleOverview, error)

	// Files returns the rule files that were set over the API, by name. It has every change that was acknowledged
	// before the call, as File has. Both return Unavailable (no_leader) without a leader of the meta group.
	Files(ctx context.Context) ([]RuleFile, error)
	// File returns one of them, or NotFound (document_unknown).
	File(ctx context.Context, name string) (RuleFile, error)
	// SetFile adds a file or replaces it, and returns whether it is new. All nodes evaluate its groups from the next
	// second on. It returns Invalid (invalid_rules), with the line, for a text that is no rule file, and the errors of
	// outbound.Documents.Put. Of a text that wraps its groups, as a PrometheusRule does, it stores only those.
	SetFile(ctx context.Context, name string, text []byte) (f RuleFile, added bool, err error)
	// RemoveFile removes a file, or returns NotFound (document_unknown).
	RemoveFile(ctx context.Context, name string) error
	// SetGroup adds the group in text to a file, which it may create, or replaces the group with its name, and returns
	// that name. Concurrent changes of other groups are kept. Its errors are those of SetFile.
	SetGroup(ctx context.Context, file string, text []byte) (group string, err error)
	// RemoveGroup removes a group in the same way, and a file with its last group. It returns rule.ErrNoGroup if there
	// is none.
	RemoveGroup(ctx context.Context, file, group string) error
	// EditRule adds, replaces or removes one rule. It creates or removes the group and the file as needed, and keeps
	// their other rules and comments, also those of concurrent changes. It returns rule.ErrChanged if the old rule is
	// not there, and the errors of SetFile. A repeated call adds no second rule.
	EditRule(ctx context.Context, file string, edit rule.Edit) error

	// Backfill stores what recording rules would have recorded, at the times at which they would have been evaluated,
	// but never for times whose samples have partly expired. It replaces what has the same series and time, unless its
	// input may have expired, and adds nothing to a period that has a result at another time. At ctx's
	// deadline it returns how far it came. A call that failed may be repeated. It returns NotFound
	// (no_recording_rules), Conflict (samples_of_others, with the detail samples) if there are more samples that no
	// rule has written than Overwrite, and Exhausted (past_running) while this node has other such work.
	Backfill(ctx context.Context, req BackfillRequest) (BackfillReply, error)
}
