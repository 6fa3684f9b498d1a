package revision

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// twinKey is what a row keeps when its tags change.
type twinKey struct {
	name    metric.Metric
	at      metric.Timestamp
	value   float64
	isEvent bool // the new row has an ID
}

// twins are the new rows with one key.
type twins struct {
	first   merge.InputRow
	count   int
	claimed map[*otherSource]int // by the samples of each source; nil is the input's own
}

// claim pairs a sample with one of the rows, unless other samples of its source have taken them all.
func (t *twins) claim(source *otherSource) bool {
	if t == nil || t.claimed[source] == t.count {
		return false
	}
	if t.claimed == nil {
		t.claimed = map[*otherSource]int{}
	}
	t.claimed[source]++
	return true
}

// finishWindow pairs the lacked samples with new rows of their time and value, whatever the tags.
func (d *Differ) finishWindow() {
	added, lacked := d.added, d.lacked
	d.added, d.lacked = added[:0], lacked[:0]
	if len(lacked) == 0 {
		return
	}
	byKey := map[twinKey]*twins{}
	for _, r := range added {
		key := twinKey{r.Series.Name(), r.At, r.Value, !r.ID.IsZero()}
		if byKey[key] == nil {
			byKey[key] = &twins{first: r}
		}
		byKey[key].count++
	}
	for _, s := range lacked {
		name := s.Series.Name()
		rows, events := byKey[twinKey{name, s.At, s.Value, false}], byKey[twinKey{name, s.At, s.Value, true}]
		if s.other != nil {
			if rows.claim(s.other) {
				s.other.twins++
				s.other.example.keepFirst(rows.first, s.InputRow)
			}
			continue
		}
		t := d.tallyOf(name)
		if s.ID.IsZero() && events.claim(nil) {
			t.eventTwins++
			t.eventExample.keepFirst(events.first, s.InputRow)
		}
		d.diff.Resembles = d.diff.Resembles || rows != nil
		if rows == nil && !s.sharesSlot {
			t.example.keepFirst(t.example.row, s.InputRow)
			for _, key := range d.scope.foreignKeys(s.Series) {
				d.foreignKeys[key] = true
				t.refusal = max(t.refusal, OtherSource)
			}
			continue
		}
		t.related++
		if t.hasRelatedExample {
			continue
		}
		t.hasRelatedExample, t.example.sample = true, s.InputRow
		if i := slices.IndexFunc(added, s.IsTied); i >= 0 {
			t.example.row = added[i]
		} else if rows != nil {
			t.example.row = rows.first
		}
	}
}

// keepFirst sets the pair, unless it has a sample.
func (p *pair) keepFirst(row, sample merge.InputRow) {
	if p.sample.Series.IsZero() {
		*p = pair{row, sample}
	}
}
