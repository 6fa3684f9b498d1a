package revision

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// listedMax bounds Diff.Listed.
	listedMax = 10
	// windowRowsMax bounds the new rows of a window, and its lacked samples, that are paired across series.
	windowRowsMax = 200_000
)

// Options are the circumstances of a comparison.
type Options struct {
	// Replaces makes the rows and samples that share a series and time neither new nor missing.
	Replaces bool
	// Syncs has Diff.Deletions filled.
	Syncs bool
	// HasEvents says that some rows have IDs. Such an input rightly lacks other events.
	HasEvents bool
	// IsSampled says that only the first samples of other sources are added.
	IsSampled bool
	// Columns has the tags of a table, even if all their cells are empty.
	Columns []string
	// ClosedBefore is the end of the days that are closed for the archive, or nil.
	ClosedBefore *metric.Timestamp
}

// Differ compares rows with stored samples. It holds the differences of one window of time.
type Differ struct {
	scope   *Scope
	options Options
	diff    Diff

	tallies      map[metric.Metric]*tally
	separating   map[string][]string // the input's values of each key in which all missing samples have others
	foreignKeys  map[string]bool     // those that have caused OtherSource
	oldestChange metric.Timestamp
	growing      map[string]int // by the key of a series: the index of the deletion that its next slot may extend

	slot   []merge.InputRow // of one series and time
	added  []merge.InputRow // the new rows of the window
	lacked []lackedSample   // of the window
}

// lackedSample is a stored sample that no row repeats.
type lackedSample struct {
	merge.InputRow

	other      *otherSource // nil if it is of the input's source
	sharesSlot bool         // with a new row
}

// NewDiffer returns a Differ for the input with this scope.
func NewDiffer(scope *Scope, options Options) *Differ {
	d := &Differ{
		scope: scope, options: options, oldestChange: metric.TimestampMax,
		tallies: map[metric.Metric]*tally{}, separating: map[string][]string{}, growing: map[string]int{},
		foreignKeys: map[string]bool{},
	}
	for _, key := range scope.footprint.Keys() {
		if !slices.Contains(scope.changing, key) {
			d.separating[key] = scope.footprint.Values(key)
		}
	}
	return d
}

// Add takes a row, or a sample whose Source is merge.StoredSource. They must be sorted by merge.WindowOf, and within a
// window by series and then by time.
func (d *Differ) Add(r merge.InputRow) {
	if len(d.slot) > 0 && !r.IsTied(d.slot[0]) {
		isNextWindow := merge.WindowOf(r.At) != merge.WindowOf(d.slot[0].At)
		d.finishSlot()
		if isNextWindow {
			d.finishWindow()
		}
	}
	d.slot = append(d.slot, r)
}

func (d *Differ) tallyOf(name metric.Metric) *tally {
	t := d.tallies[name]
	if t == nil {
		t = &tally{edges: map[metric.Timestamp]int{}, others: map[string]*otherSource{}}
		d.tallies[name] = t
	}
	return t
}

func isStored(r merge.InputRow) bool   { return r.Source == merge.StoredSource }
func isPlainRow(r merge.InputRow) bool { return !isStored(r) && r.ID.IsZero() }

// finishSlot compares the rows and samples of one series and time.
func (d *Differ) finishSlot() {
	if len(d.slot) == 0 {
		return
	}
	series, at := d.slot[0].Series, d.slot[0].At
	// Stale markers and the parts of histograms are no rows of any file.
	slot := slices.DeleteFunc(d.slot, func(r merge.InputRow) bool { return !metric.IsFinite(r.Value) })
	staysInUse := len(slot) < len(d.slot) ||
		slices.ContainsFunc(slot, func(r merge.InputRow) bool { return !isStored(r) })
	d.slot = d.slot[:0]
	t, p := d.tallyOf(series.Name()), d.scope.placeOf(series)
	span, isOwn := p.ownSpan(at)
	if !isOwn {
		d.addOthers(t, p, slot)
		return
	}
	rows := 0
	for _, r := range slot {
		if isStored(r) {
			d.addToRegion(p, r)
		} else if r.ID.IsZero() {
			rows++
		}
	}
	added, missing := d.addDifferences(t, unmatched(slot, d.options.Replaces))
	t.rows += rows
	t.present += rows - added
	d.diff.Resembles = d.diff.Resembles || rows > added
	if added+missing > 0 {
		d.oldestChange = min(d.oldestChange, at)
		if edge, is := d.scope.edgeOf(series.Name(), span, at); is {
			t.edges[edge] += missing - added
		}
	}
	if staysInUse {
		delete(d.growing, series.Key())
	} else if d.options.Syncs {
		d.addDeletion(series, span, at)
	}
}

// unmatched returns the rows of a slot that are not stored, and its samples that no row repeats. It may change slot.
func unmatched(slot []merge.InputRow, replaces bool) []merge.InputRow {
	type content struct {
		id    metric.EventID
		value float64
	}
	contentOf := func(r merge.InputRow) content {
		if r.ID.IsZero() {
			return content{value: r.Value}
		}
		return content{id: r.ID}
	}
	isPlainSample := func(r merge.InputRow) bool { return isStored(r) && r.ID.IsZero() }
	if replaces && slices.ContainsFunc(slot, isPlainRow) && slices.ContainsFunc(slot, isPlainSample) {
		slot = slices.DeleteFunc(slot, func(r merge.InputRow) bool { return r.ID.IsZero() })
	}
	switch { // Most slots need no map.
	case len(slot) < 2:
		return slot
	case len(slot) == 2 && isStored(slot[0]) != isStored(slot[1]) && contentOf(slot[0]) == contentOf(slot[1]):
		return nil
	}
	sign := func(r merge.InputRow) int {
		if isStored(r) {
			return -1
		}
		return 1
	}
	surplus := map[content]int{}
	for _, r := range slot {
		surplus[contentOf(r)] += sign(r)
	}
	left := slot[:0]
	for _, r := range slot {
		if c := contentOf(r); surplus[c]*sign(r) > 0 {
			surplus[c] -= sign(r)
			left = append(left, r)
		}
	}
	return left
}

// addDifferences takes what is unmatched in a slot of the input's source. It returns the new rows without IDs, and the
// missing samples, by their number.
func (d *Differ) addDifferences(t *tally, unmatched []merge.InputRow) (added, missing int) {
	hasNewRow := slices.ContainsFunc(unmatched, isPlainRow)
	correctable := 0
	for _, r := range unmatched {
		switch {
		case isPlainRow(r):
			added++
			d.addNew(t, r)
		case !isStored(r):
			t.newEvents++
			d.addNew(t, r)
		case r.ID.IsZero():
			missing++
			correctable++
			d.addMissing(t, r, hasNewRow)
		case hasNewRow || !d.options.HasEvents:
			missing++
			t.refusal, d.diff.LacksEvents = Events, true
			d.addMissing(t, r, hasNewRow)
		default:
			d.diff.LacksEvents = true
		}
	}
	t.added += added
	t.missing += missing
	t.plainMissing += correctable
	if added > 0 && correctable > 0 {
		t.correcting += added
		t.corrected += correctable
	}
	return added, missing
}

func (d *Differ) addNew(t *tally, r merge.InputRow) {
	if t.example.row.Series.IsZero() && r.ID.IsZero() {
		t.example.row = r
	}
	if len(d.added) < windowRowsMax {
		d.added = append(d.added, r)
	}
}

func (d *Differ) addMissing(t *tally, r merge.InputRow, sharesSlot bool) {
	if len(d.diff.Listed) < listedMax {
		d.diff.Listed = append(d.diff.Listed, r)
	}
	if len(d.lacked) < windowRowsMax {
		d.lacked = append(d.lacked, lackedSample{InputRow: r, sharesSlot: sharesSlot})
	} else if sharesSlot {
		t.related++
	}
	for key, values := range d.separating {
		if value := valueOf(r.Series, key); value == "" || slices.Contains(values, value) {
			delete(d.separating, key)
		}
	}
	for i := range r.Series.Tags().Len() {
		key := r.Series.Tags().At(i).Key
		if !slices.Contains(d.options.Columns, key) && !d.scope.hasKey(r.Series.Name(), key) {
			t.refusal = max(t.refusal, OtherKeys)
			if !slices.Contains(d.diff.OtherKeys, key) {
				d.diff.OtherKeys = append(d.diff.OtherKeys, key)
			}
		}
	}
}

// addToRegion adds a sample to Diff.Stored, and its series only once.
func (d *Differ) addToRegion(p *place, r merge.InputRow) {
	region := &d.diff.Stored
	if !p.isInRegion {
		p.isInRegion = true
		region.Add(r.Series)
	}
	region.AddTime(r.At)
}

// addDeletion extends the last deletion of a series if nothing lies between, since each costs a request.
func (d *Differ) addDeletion(series metric.Series, span metric.Interval, at metric.Timestamp) {
	if i, is := d.growing[series.Key()]; is && span.Contains(d.diff.Deletions[i].Times.From) {
		d.diff.Deletions[i].Times.To = int64(at)
		return
	}
	d.growing[series.Key()] = len(d.diff.Deletions)
	d.diff.Deletions = append(d.diff.Deletions, Deletion{Series: series, Times: metric.Instant(int64(at))})
}

// addOthers takes a slot of another source.
func (d *Differ) addOthers(t *tally, p *place, samples []merge.InputRow) {
	for _, r := range samples {
		if !p.copied.Contains(int64(r.At)) {
			return
		}
		o := t.others[p.source]
		if o == nil {
			o = &otherSource{differing: p.differing}
			t.others[p.source] = o
		}
		o.region.AddRow(r)
		o.hasEvents = o.hasEvents || !r.ID.IsZero()
		if r.Value != 0 && len(d.lacked) < windowRowsMax {
			o.nonZero++
			d.lacked = append(d.lacked, lackedSample{InputRow: r, other: o})
		}
	}
}
