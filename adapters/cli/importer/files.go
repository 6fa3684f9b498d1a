package importer

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/relabel"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/cli/survey"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func (o *importOptions) run(ctx context.Context, s *session) error {
	o.file.Tags = slices.Concat(o.tags, o.changingTags)
	if o.normalizeBounds {
		if err := o.loadNormalizer(ctx, s); err != nil {
			return err
		}
		defer s.warnOfBounds(o.normalizer)
	} else if o.typesFrom != "" {
		return fault.Field("--types-from", "is given without --normalize-bounds", "both")
	}
	if err := o.checkPaths(s.args); err != nil {
		return err
	}
	var files, directories []string
	for _, path := range s.args {
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			directories = append(directories, path)
		} else {
			files = append(files, path)
		}
	}
	if o.sync && len(directories) > 0 {
		return errNoSync("a data directory")
	}
	if len(files) > 0 {
		if err := o.importFiles(ctx, s, files); err != nil || len(directories) == 0 {
			return err
		}
	}
	s.noteIgnored("a data directory", o.file.Tags,
		"format", "metric", "time", "value", "id", "time-zone", "time-format", "decimal-comma", "decimal-point",
		"precision", "again", "move", "repeated-hour", "no-comments", "skip-text", "header", "encoding", "once", "add",
		"duration", "source")
	return s.importHistory(ctx, directories, o)
}

func errNoSync(input string) error {
	return fault.Field("--sync", "is given for "+input, "rows without IDs, of a table, JSON or Prometheus' text format")
}

// importFiles imports files as one input.
func (o *importOptions) importFiles(ctx context.Context, s *session, paths []string) error {
	if err := o.completeFileOptions(s); err != nil {
		return err
	}
	period, err := o.period(ctx, s, o.file.Zone)
	if err != nil {
		return err
	}
	closedBefore, err := s.ClosedBefore(ctx)
	if err != nil && o.sync { // A deletion would succeed in closed days, where no row can take its place.
		return fmt.Errorf("nothing was stored, because --sync cannot tell which days are closed: %w", err)
	}
	report := &importReport{Survey: survey.New(s.cutoffs(ctx)), closed: client.ClosedDays{Before: closedBefore}}
	target := &importTarget{session: s, options: o, report: report, run: rand.Text()}
	var spool tempFile
	defer spool.close()
	rows := &fileRows{
		session: s, options: o, paths: paths, report: report, period: period,
		databases: map[string]uint32{}, storedTags: map[string]storedTags{}, copies: pipeCopies{},
	}
	defer rows.closePipes()
	uploader := o.newUploader(target, &spool)
	reply, err := uploader.Upload(ctx, rows)
	if target.progress != nil {
		target.progress.End()
	}
	if err != nil && target.hasDeleted {
		s.notef("some samples may be deleted, and their rows not stored yet; repeat the command to complete it")
		return err
	}
	if err != nil && report.Stored() > 0 && !o.dryRun {
		s.notef("%s had been stored; to resume, import the same rows without --again, and a pipe with --once",
			show.Plural(report.Stored(), "sample"))
		return err
	}
	advice := importAdvice{session: s, adviser: uploader, rows: rows}
	if err != nil {
		return advice.explain(ctx, err)
	}
	report.found = reply
	advice.noteRepeatedIDs(reply.RepeatedInFile)
	if err := report.print(s, o); err != nil {
		return err
	}
	return advice.printAlternatives(ctx, reply)
}

// cutoffs returns the retention cut-offs. If they cannot be fetched, no sample counts as expired.
func (s *session) cutoffs(ctx context.Context) metric.Cutoffs {
	var policy metric.RetentionPolicy
	response, err := client.FetchJSON[struct {
		Default    string
		Rules      []struct{ Metric, Keep string }
		SizeCutoff string `json:"size_cutoff"`
	}](ctx, s.Client, client.Request{Path: "/cluster/retention"})
	now, errNow := s.Now(ctx)
	if err == nil && errNow == nil {
		rules := []string{response.Default}
		for _, rule := range response.Rules {
			rules = append(rules, rule.Metric+"="+rule.Keep)
		}
		if read, err := metric.ParseRetentionPolicy("retention", strings.Join(rules, ",")); err == nil {
			policy = read
		}
		if before, err := metric.ParseTimestamp("size_cutoff", response.SizeCutoff); err == nil {
			policy.Trimmed = metric.Trimmed{Before: before, SparesForever: true}
		}
	}
	return policy.Cutoffs(metric.Timestamp(now.UnixMicro()))
}

// checkPaths rejects files that are missing, given twice, or not told apart by {file}.
func (o *importOptions) checkPaths(paths []string) error {
	tagged := o.hasPlaceholder(relabel.FilePlaceholder)
	seen, byStem := map[string]bool{}, map[string]string{}
	for _, path := range paths {
		if _, err := os.Stat(path); err != nil && path != "-" {
			return err
		}
		absolute, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		if seen[absolute] {
			return fault.Field("FILE", "has "+path+" twice", "each file once")
		}
		stem := relabel.FileStem(path)
		if other, taken := byStem[stem]; taken && tagged {
			return fault.Field("{file}", "is "+stem+" for both "+other+" and "+path,
				"files with different names, or a separate import for each")
		}
		seen[absolute], byStem[stem] = true, path
	}
	return nil
}

// noteIgnoredFor reports the flags that have no effect on a file.
func (s *session) noteIgnoredFor(in *input, o *importOptions) {
	var flags, tags []string
	if !in.IsTable() {
		flags = []string{
			"time",
			"value",
			"duration",
			"time-format",
			"decimal-comma",
			"decimal-point",
			"repeated-hour",
			"no-comments",
			"skip-text",
		}
	}
	if !in.IsTable() && in.Format != samplefile.FormatJSON &&
		in.Format != samplefile.FormatParquet { // These have events to tell apart.
		tags = o.file.Tags
	}
	if !in.IsTable() && in.Format != samplefile.FormatParquet {
		flags = append(flags, "id")
	}
	if in.Format != samplefile.FormatTable {
		flags = append(flags, "header")
	}
	switch in.Format {
	case samplefile.FormatInflux:
		flags = append(flags, "metric", "time-zone")
	case samplefile.FormatPrometheus:
		flags = append(flags, "metric", "time-zone", "precision")
	case samplefile.FormatNative:
		flags = append(flags, "format", "metric", "time-zone", "precision", "encoding", "once", "add", "source")
	case samplefile.FormatParquet:
		flags = append(flags, "format", "precision", "encoding")
	default:
		flags = append(flags, "precision")
	}
	if in.Format == samplefile.FormatJSON && !in.IsTable() && s.isSet("metric") {
		s.notef("--metric is ignored for samples that have a name")
	}
	s.noteIgnored("this "+in.Format+" input", tags, flags...)
}

// noteIgnored reports those flags that are set, and the tags that name a column. They are no error, because releases
// have accepted them, and they may be meant for another of the inputs.
func (s *session) noteIgnored(input string, tags []string, flags ...string) {
	for _, flag := range flags {
		if s.isSet(flag) {
			s.notef("--%s is ignored: it does not apply to %s", flag, input)
		}
	}
	for _, tag := range tags {
		if !strings.Contains(tag, "=") {
			s.notef("--tag %s is ignored: %s has no columns; key=value adds a tag", tag, input)
		}
	}
}
