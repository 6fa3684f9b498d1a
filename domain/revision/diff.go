package revision

import (
	"maps"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Diff is the result of a comparison.
type Diff struct {
	// Present and New count the rows without IDs. Missing counts the stored samples of their source and time range that
	// the input lacks.
	Present, New, Missing int
	// Listed has the first missing samples.
	Listed []merge.InputRow
	// Deletions has, for Options.Syncs, the missing samples whose series and time no row has.
	Deletions []Deletion

	Finding Finding
	// Row and Sample are an example of the finding, unless Row is zero. Twins counts the stored samples that new
	// rows equal, for Copy and NewIDs.
	Row, Sample merge.InputRow
	Twins       int
	Refusal     Refusal

	// Stored has the samples whose place the input would take: those of its source, or of the one that it copies.
	Stored merge.Region
	// LacksEvents says that the input lacks some of them that have IDs.
	LacksEvents bool
	// SourceKeys has the keys each of which would settle the finding or OtherSource, if it were declared. OtherKeys has those of
	// missing samples that the input lacks.
	SourceKeys, OtherKeys []string
	// IsCorrection says that replacing the samples at the series and times of the rows would settle the finding.
	IsCorrection bool
	// Resembles says that some rows equal samples of their own source in time and value.
	Resembles bool
}

// Deletion selects samples of exactly one series. No row of the input lies among them, so it may be repeated.
type Deletion struct {
	Series metric.Series
	Times  metric.Interval
}

// Finding is the reason to doubt that the new rows of an input are further ones. The zero Finding is none.
type Finding uint8

// The findings, by rising precedence.
const (
	// Revised means that a metric has both new rows and missing samples.
	Revised Finding = iota + 1
	// NewIDs means that new events equal most of the missing samples without IDs in time and value, or are mostly such.
	NewIDs
	// Copy means that new rows equal most samples of another source in time and value.
	Copy
)

// Refusal is the reason not to delete the missing samples. The zero Refusal is none.
type Refusal uint8

// The refusals, by rising precedence.
const (
	// Unrelated means that the input repeats no stored row, and that most missing samples have no new row of their time
	// with their value or series.
	Unrelated Refusal = iota + 1
	// Edge means that the first or last timestamp has more missing samples than new rows.
	Edge
	// TooMany means that a metric has more missing samples than rows.
	TooMany
	// OtherSource means that a missing sample differs from all rows in a tag such as host, and has no new row of its
	// time and value. One stray cell must not make a file delete the other hosts.
	OtherSource
	// OtherKeys means that a missing sample has a tag that the input lacks.
	OtherKeys
	// Events means that a row or a missing sample has an ID.
	Events
	// Copied means that the finding is Copy.
	Copied
	// Closed means that a day would change which is closed for the archive.
	Closed
)

// tally has the counts of one metric.
type tally struct {
	rows, present, added, missing int
	// correcting and corrected count the new rows and the missing samples that share a series and time.
	correcting, corrected int
	related               int // missing samples with a new row of their time, and their value or series
	newEvents             int
	plainMissing          int
	eventTwins            int                      // missing samples without IDs that new events equal
	edges                 map[metric.Timestamp]int // missing samples minus new rows
	refusal               Refusal                  // by a single sample
	others                map[string]*otherSource

	example, eventExample pair
	hasRelatedExample     bool
}

// pair is a row, and a stored sample that it may have been.
type pair struct{ row, sample merge.InputRow }

// otherSource has the samples of a source that the input may copy.
type otherSource struct {
	region         merge.Region
	differing      []string
	hasEvents      bool
	nonZero, twins int
	example        pair
}

// sampledTwinsMin is the number of equal samples from which a few of each source, among very many, are no chance.
const sampledTwinsMin = 8

// Finish returns the result for all rows and samples that were added.
func (d *Differ) Finish() *Diff {
	d.finishSlot()
	d.finishWindow()
	diff := &d.diff
	diff.IsCorrection = true
	var copies []*otherSource
	for _, name := range d.scope.Metrics() {
		t := d.tallyOf(name)
		diff.Present += t.present
		diff.New += t.added
		diff.Missing += t.missing
		d.judge(t)
		diff.Refusal = max(diff.Refusal, d.refusalOf(t))
		copies = append(copies, t.copies(d.options.IsSampled)...)
	}
	diff.IsCorrection = diff.IsCorrection && diff.Finding == Revised
	for _, key := range d.scope.footprint.Keys() {
		isSeparating := len(d.separating[key]) > 0 && diff.Missing > 0
		if (isSeparating || d.foreignKeys[key]) && diff.Finding != NewIDs {
			diff.SourceKeys = append(diff.SourceKeys, key)
		}
	}
	slices.Sort(diff.OtherKeys)
	if len(copies) > 0 {
		d.noteCopies(copies)
	}
	if closed := d.options.ClosedBefore; closed != nil && d.oldestChange < *closed {
		diff.Refusal = Closed
	}
	return diff
}

// judge applies the rule to one metric.
func (d *Differ) judge(t *tally) {
	diff := &d.diff
	if 2*t.eventTwins > min(t.newEvents, t.plainMissing) {
		diff.Finding, diff.Row, diff.Sample = NewIDs, t.eventExample.row, t.eventExample.sample
		diff.Twins += t.eventTwins
	}
	if t.added == 0 || t.missing == 0 {
		return
	}
	if diff.Finding == 0 {
		diff.Finding, diff.Row, diff.Sample = Revised, t.example.row, t.example.sample
	}
	diff.IsCorrection = diff.IsCorrection && (t.correcting == t.added || t.corrected == t.missing)
}

func (d *Differ) refusalOf(t *tally) Refusal {
	period := d.scope.period
	isStated := period.From != nil && period.To != nil
	switch {
	case d.options.HasEvents:
		return Events
	case t.refusal != 0:
		return t.refusal
	case t.missing > t.rows:
		return TooMany
	case slices.ContainsFunc(slices.Collect(maps.Values(t.edges)), func(surplus int) bool { return surplus > 0 }):
		return Edge
	case !isStated && t.present == 0 && 2*t.related < t.missing:
		return Unrelated
	}
	return 0
}

// copies returns the other sources most of whose samples the new rows equal. Zeros prove nothing, as on dry days.
func (t *tally) copies(isSampled bool) (copies []*otherSource) {
	for _, name := range slices.Sorted(maps.Keys(t.others)) {
		o := t.others[name]
		if 2*o.twins > o.nonZero && (!isSampled || o.twins >= sampledTwinsMin) {
			copies = append(copies, o)
		}
	}
	return copies
}

// noteCopies describes the first of the copied sources.
func (d *Differ) noteCopies(copies []*otherSource) {
	diff, first := &d.diff, copies[0]
	keys := slices.DeleteFunc(slices.Clone(first.differing), func(key string) bool {
		settlesRest := diff.Finding == 0 || slices.Contains(diff.SourceKeys, key)
		return !settlesRest ||
			slices.ContainsFunc(copies, func(o *otherSource) bool { return !slices.Contains(o.differing, key) })
	})
	diff.Finding, diff.Refusal, diff.SourceKeys, diff.IsCorrection = Copy, Copied, keys, false
	diff.Row, diff.Sample, diff.Twins = first.example.row, first.example.sample, first.twins
	diff.Stored, diff.LacksEvents = first.region, first.hasEvents
	if d.options.IsSampled { // The source has further samples, which a count of the whole range reveals.
		own, _ := d.scope.Selections(diff.Sample.Series.Name())
		diff.Stored.From, diff.Stored.To = own.From, own.To
	}
}
