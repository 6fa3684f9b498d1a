package importer

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/cli/survey"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// importReport is what became of an input.
type importReport struct {
	survey.Survey
	client.ImportResponse // the sum of all; with the first conflict and rejection

	notes       samplefile.Notes
	closed      client.ClosedDays
	found       inbound.UploadReply
	expired     samplefile.Skipped
	outside     int // rows that are not in the stated period
	missing     int // stored samples that --sync has deleted or replaced
	annotations int // conflicts of exemplars and metadata
}

// add adds the response to a request with this first row.
func (r *importReport) add(o client.ImportResponse, first merge.InputRow) {
	r.AddCounts(o)
	switch name := first.Series.Name().String(); {
	case name == metric.ExemplarsName || name == metric.MetadataName:
		r.annotations += o.Conflicts
	case r.Conflict != "" || o.Conflict == "":
	case first.Mode == merge.Restore:
		r.Conflict = "at whose times the server has other values, such as " + o.Conflict + "; to replace those, " +
			"delete them with rm and import again; to keep both finite values, import an ndjson export"
	default:
		r.Conflict = "whose IDs the server has with other values, such as " + o.Conflict + "; " +
			"if the file is newer, --replace corrects those"
	}
}

// print prints the summary, and returns the command's result.
func (r *importReport) print(s *session, o *importOptions) error {
	if r.annotations > 0 {
		s.notef("skipped %d of the exemplars and metadata, since the server has others at their times", r.annotations)
	}
	if skipped := r.notes.StringSeries; len(skipped) > 0 {
		s.warn("skipped the series that have text instead of numbers: " +
			show.Abbreviate(sortedKeys(skipped)))
	}
	if c := r.notes.Comments; c.Count > 0 {
		s.notef("skipped %s below the header, the first on %s; --no-comments imports rows that begin with #",
			show.Plural(c.Count, "comment"), lineOf(s, c.File, c.Line))
	}
	if arrays := r.notes.Arrays; len(arrays) > 0 {
		s.warn(samplefile.SkippedArrays(arrays))
	}
	if h := r.notes.OnlyHeaders; h.Count > 0 {
		s.notef(
			"%s",
			show.Escape(inFile(s, h.File, fmt.Errorf("the file has only a header, on line %d", h.Line)).Error()),
		)
	}
	if r.Differing > 0 && !o.add { // They were stored after the check.
		s.warn("the server has got other samples at the series and time of " + show.Plural(r.Differing, "new row") +
			" meanwhile, and both count; --replace corrects samples")
	}
	if o.replace && !o.move && !o.sync && r.Added > 0 {
		s.notef("no stored sample has the series, time and ID of %s; such rows are added", show.Plural(r.Added, "row"))
	}
	return s.printSummary(r.summary()+r.details(s, o), o.dryRun, r.err())
}

// printSummary returns the error about the samples that are not stored, of which a dry run only warns.
func (s *session) printSummary(summary string, dryRun bool, unstored error) error {
	if !dryRun {
		return errors.Join(s.outf("stored %s", summary), unstored)
	}
	if unstored != nil {
		s.warn("the import would report: " + unstored.Error())
	}
	return s.outf("would store %s", summary)
}

// err names the samples that are not stored.
func (r *importReport) err() error {
	err := r.closed.Err()
	if r.Conflict != "" {
		err = errors.Join(err, fault.Newf(fault.Conflict, "import_conflict", "not stored: %s %s",
			show.Plural(r.Conflicts-r.annotations, "sample"), r.Conflict))
	}
	if r.Rejection.Code != "" {
		err = errors.Join(err, fault.Newf(fault.Unprocessable, r.Rejection.Code, "not stored: %s; first error: %s",
			show.Plural(r.Rejected, "sample"), r.Rejection.Message))
	}
	return err
}

// clauses are the parts of a summary.
type clauses []string

// add adds a clause unless its count is 0.
func (c *clauses) add(count int, text string) {
	if count > 0 {
		*c = append(*c, text)
	}
}

// counts begins a summary. metrics describes those of the input.
func (r *importReport) counts(metrics string) clauses {
	parts := clauses{show.Plural(r.Samples, "sample")}
	if r.Stored() != r.Samples {
		parts[0] = strconv.Itoa(r.Stored()) + " of " + parts[0]
	}
	if r.Samples > 0 {
		parts[0] += " of " + metrics + " in " + r.SeriesCount()
	}
	rejected := r.Rejected + r.closed.Skipped
	parts.add(r.Present, strconv.Itoa(r.Present)+" were stored already")
	parts.add(r.Unknown, strconv.Itoa(r.Unknown)+" may have been stored already")
	parts.add(
		r.Overwritten,
		fmt.Sprintf("replacing %s with %d", show.Plural(r.Overwritten, "stored sample"), r.Replaced),
	)
	parts.add(r.Conflicts, strconv.Itoa(r.Conflicts)+" in conflict")
	parts.add(rejected, strconv.Itoa(rejected)+" rejected")
	if r.First <= r.Last {
		parts = append(parts, fmt.Sprintf("from %s to %s", r.First, r.Last))
	}
	return parts
}

func (r *importReport) summary() string {
	parts := r.counts(show.Abbreviate(sortedKeys(r.Metrics)))
	parts.add(len(r.Tags), "tags: "+show.Abbreviate(sortedKeys(r.Tags)))
	var left clauses
	notes, gap := r.notes, "row"
	if len(notes.Roles.Values) > 1 {
		gap = "cell"
	}
	left.add(notes.Gaps.Count, show.Plural(notes.Gaps.Count, gap)+" without a value")
	left.add(notes.Untimed.Count, show.Plural(notes.Untimed.Count, "row")+" without a time")
	left.add(notes.TextLines.Count, show.Plural(notes.TextLines.Count, "line")+" of text")
	left.add(notes.OtherTables.Count, show.Plural(notes.OtherTables.Count, "row")+" of later tables")
	left.add(r.Expired, show.Plural(r.Expired, "sample")+" outside the retention")
	left.add(r.outside, show.Plural(r.outside, "sample")+" outside the period")
	left.add(r.found.Superseded, show.Plural(r.found.Superseded, "sample")+" that later lines replace")
	left.add(r.found.Common, show.Plural(r.found.Common, "sample")+" that another file has or replaces")
	left.add(notes.Strings.Count, show.Plural(notes.Strings.Count, "text field"))
	left.add(len(notes.Ignored), "the columns "+show.Abbreviate(notes.Ignored))
	parts.add(len(left), "skipped: "+strings.Join(left, ", "))
	parts.add(len(notes.Zone), "times taken as "+notes.Zone)
	return show.Plain(strings.Join(parts, "; "))
}
