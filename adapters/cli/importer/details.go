package importer

import (
	"math"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
)

// details returns the lines that follow the summary, by which a user can compare an import with its files.
func (r *importReport) details(s *session, o *importOptions) string {
	var lines, columns clauses
	roles := r.notes.Roles
	columns.add(len(roles.Times), "time: "+strings.Join(roles.Times, ", "))
	columns.add(len(roles.Values), "value: "+show.Abbreviate(roles.Values))
	columns.add(len(roles.ID), "ID: "+roles.ID)
	columns.add(len(roles.Tags), "tags: "+strings.Join(roles.Tags, ", "))
	lines.add(len(columns), "columns: "+strings.Join(columns, "; "))
	withSkipped := ""
	if r.outside > 0 {
		withSkipped = ", including the rows outside the period"
	}
	for _, sum := range r.notes.Sums {
		lines = append(lines, "sum of "+sum.Column+withSkipped+": "+formatSum(sum.Value()))
	}
	addSkipped := func(skipped samplefile.Skipped, what string) {
		lines.add(skipped.Line, "first "+what+": "+lineOf(s, skipped.File, skipped.Line))
	}
	addSkipped(r.notes.Gaps, "row without a value")
	addSkipped(r.notes.Untimed, "row without a time")
	addSkipped(r.notes.TextLines, "line of text")
	addSkipped(r.expired, "sample outside the retention")
	addSkipped(r.notes.Strings, "text field")
	repeated := r.found.RepeatedInFile.Count + r.found.RepeatedAcrossFiles.Count
	lines.add(repeated, "repeated within the input, and counted as stored already: "+show.Plural(repeated, "event"))
	moved, deleted := "moved ", "deleted "
	if o.dryRun {
		moved, deleted = "would move ", "would delete "
	}
	lines.add(r.found.Moved.Count, moved+show.Plural(r.found.Moved.Count, "event")+" that the server had"+
		differences(r.found.Moved))
	lines.add(r.missing, deleted+show.Plural(r.missing, "stored sample")+" that the input lacks")
	var text strings.Builder
	for _, line := range lines {
		text.WriteString("\n" + show.Plain(line))
	}
	return text.String()
}

// formatSum shows a fraction with the 15 digits of a spreadsheet, so that 0.1 and 0.2 make 0.3.
func formatSum(sum float64) string {
	if sum != math.Trunc(sum) {
		sum, _ = strconv.ParseFloat(strconv.FormatFloat(sum, 'g', 15, 64), 64) // It is a number.
	}
	return strconv.FormatFloat(sum, 'f', -1, 64)
}
