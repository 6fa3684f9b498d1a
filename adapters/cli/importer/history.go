package importer

import (
	"cmp"
	"context"
	"math"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/history"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// importHistory imports data directories in turn.
func (s *session) importHistory(ctx context.Context, paths []string, o *importOptions) error {
	importer := history.New(s.Client, o.newResolver, historyNotes{s}, history.Options{
		Paths: paths, Tags: o.file.Tags, Normalizer: o.normalizer, DryRun: o.dryRun,
	})
	for _, path := range paths {
		if len(s.args) > 1 {
			s.notef("%s:", show.Plain(path))
		}
		period, err := o.period(ctx, s, nil)
		if err != nil {
			return err
		}
		d := history.Directory{Path: path, Cutoffs: s.cutoffs(ctx), FromMillis: math.MinInt64, ToMillis: math.MaxInt64}
		if period.From != nil {
			d.FromMillis = period.From.Time().UnixMilli()
		}
		if period.To != nil {
			d.ToMillis = period.To.Time().UnixMilli()
		}
		result, err := importer.Import(ctx, d)
		if err != nil {
			return err
		}
		if err := cmp.Or(s.printHistory(result, o), result.Damage); err != nil {
			return err
		}
	}
	return nil
}

// printHistory prints the summary of a directory.
func (s *session) printHistory(r history.Result, o *importOptions) error {
	if r.Downsampled > 0 {
		s.notef("skipped %s of Thanos; only raw samples are imported", show.Plural(r.Downsampled, "downsampled block"))
	}
	if r.OldBounds {
		s.notef(`some series have bounds such as le="1", which scrapes store as "1.0"; see --normalize-bounds`)
	}
	if r.Unread != nil {
		s.warn("cannot tell what is stored already: " + r.Unread.Error())
	}
	total := importReport{Survey: r.Survey, ImportResponse: r.Total}
	parts := total.counts(show.Plural(len(total.Metrics), "metric"))
	var left clauses
	left.add(total.Expired, show.Plural(total.Expired, "sample")+" outside the retention")
	left.add(r.LeftToRules, show.Plural(r.LeftToRules, "recent result")+" of rules that the cluster evaluates")
	parts.add(len(left), "skipped: "+strings.Join(left, ", "))
	var err error
	if total.Rejected > 0 {
		err = fault.Newf(fault.Unprocessable, "samples_refused", "%s can't be stored; first error: %s",
			show.Plural(total.Rejected, "sample"), total.Rejection.Message)
	}
	return s.printSummary(strings.Join(parts, "; "), o.dryRun, err)
}

// historyNotes prints the events of an import to standard error.
type historyNotes struct{ *session }

var _ history.Observer = historyNotes{}

// NewProgress implements history.Observer.
func (n historyNotes) NewProgress(total int64) *cli.Progress { return cli.NewProgress(n.stderr, total) }

// AddingLabels implements history.Observer.
func (n historyNotes) AddingLabels(external labels.Labels) {
	n.warn("adding the labels of its uploads to Thanos: " + external.String())
}

// UploadLabelsUnknown implements history.Observer.
func (n historyNotes) UploadLabelsUnknown() {
	n.notef("Thanos uploads these blocks with external labels, so those of its bucket are other series; " +
		"import both with one command, or give the labels with --tag")
}

// PossibleReplicas implements history.Observer.
func (n historyNotes) PossibleReplicas(names []string) {
	for _, name := range names {
		n.notef("warning: overlapping blocks differ in the external label %s, and become separate series. If it "+
			"marks replicas, sums count each sample several times: then delete the series that were imported with "+
			"it, run `thanos compact --deduplication.replica-label=%s` on your copy of the bucket, with "+
			"--deduplication.func=penalty for a pair of Prometheus servers, and import that",
			show.Plain(name), show.Plain(show.ShellWord(name)))
	}
}

// SkippedBlock implements history.Observer.
func (n historyNotes) SkippedBlock(name string) {
	n.notef("skipped %s, which an earlier directory has, too", name)
}

// Interrupted implements history.Observer.
func (n historyNotes) Interrupted(resumeFrom time.Time) {
	n.notef("older samples are stored; resume the import with --from %s", resumeFrom.Format(time.RFC3339Nano))
}

// RulesUnreadable implements history.Observer.
func (n historyNotes) RulesUnreadable() {
	n.notef("the token may not read the rules, so imported results are added to theirs")
}

// AwaitingRules implements history.Observer.
func (n historyNotes) AwaitingRules(groups []string) {
	n.notef("waiting for rule groups to catch up: %s", show.Abbreviate(groups))
}

// RulesStalled implements history.Observer.
func (n historyNotes) RulesStalled(groups []string) {
	n.notef("rule groups are stalled, and may double results if they resume during the import: %s",
		show.Abbreviate(groups))
}
