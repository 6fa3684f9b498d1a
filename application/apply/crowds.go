package apply

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// crowdValuesMin is the size from which a timestamp is worth keeping: about one chunk.
	crowdValuesMin = 1024
	// crowdsValuesMax bounds the values of a shard's crowds to 16 MiB, and crowdsMax their number.
	crowdsValuesMax = 2 << 20
	crowdsMax       = 64
)

// crowd is a millisecond of a series in which many values have one timestamp, as the events of a date have.
type crowd struct {
	key    string
	at     metric.Timestamp
	values []float64
}

func (c *crowd) covers(at int64) bool {
	return metric.Timestamp(at).MillisecondStart() == c.at.MillisecondStart()
}

// crowds has the crowds that merges have read since the last cut, so that each further event does not read its whole
// day again. They equal the stored values at all times: a merge updates them, and any other change drops them.
type crowds struct {
	list    []*crowd // the most recently used last
	scanned int      // values that Get has returned
}

var _ merge.Cache = (*crowds)(nil)

// Get implements merge.Cache.
func (cs *crowds) Get(s rawdata.Slot) ([]rawdata.Column, bool) {
	i := slices.IndexFunc(cs.list, func(c *crowd) bool { return c.covers(int64(s.From)) && c.key == s.Key })
	if i < 0 {
		return nil, false
	}
	c := cs.list[i]
	cs.list = append(slices.Delete(cs.list, i, i+1), c)
	cs.scanned += len(c.values)
	return []rawdata.Column{rawdata.NewRegularColumn(int64(c.at), 0, c.values)}, true
}

// Offer implements merge.Cache.
func (cs *crowds) Offer(s rawdata.Slot, columns []rawdata.Column) {
	size := 0
	for _, c := range columns {
		size += c.Len()
	}
	last := columns[len(columns)-1]
	if size < crowdValuesMin || size > crowdsValuesMax || columns[0].At(0) != last.At(last.Len()-1) {
		return
	}
	c := &crowd{key: s.Key, at: metric.Timestamp(last.At(0)), values: make([]float64, 0, size+size/8)}
	for _, column := range columns {
		c.values = append(c.values, column.Values()...)
	}
	cs.list = append(cs.list, c)
	cs.trim()
}

// trim drops the least recently used crowds that exceed the bounds.
func (cs *crowds) trim() {
	size := 0
	for i, c := range slices.Backward(cs.list) {
		size += len(c.values)
		if size > crowdsValuesMax || len(cs.list)-i > crowdsMax {
			cs.list = slices.Delete(cs.list, 0, i+1)
			return
		}
	}
}

// dropAt drops the crowds that a write with these timestamps may change.
func (cs *crowds) dropAt(timestamps []int64) {
	if len(cs.list) == 0 || len(timestamps) == 0 {
		return
	}
	first, last := slices.Min(timestamps), slices.Max(timestamps)
	cs.list = slices.DeleteFunc(cs.list, func(c *crowd) bool {
		return first <= int64(c.at.MillisecondEnd()) && last >= int64(c.at.MillisecondStart()) &&
			slices.ContainsFunc(timestamps, c.covers)
	})
}

// update applies the changes that a merge has stored, which are sorted by series and time. keyOf returns the key of one
// of their series.
func (cs *crowds) update(changes outbound.Columns, keyOf func(series uint32) string) {
	for from := 0; from < len(changes.Values) && len(cs.list) > 0; {
		series, at, to := changes.Series[from], changes.Timestamps[from], from+1
		for to < len(changes.Values) && changes.Series[to] == series && changes.Timestamps[to] == at {
			to++
		}
		i := slices.IndexFunc(cs.list, func(c *crowd) bool { return c.covers(at) && c.key == keyOf(series) })
		switch {
		case i < 0:
		case int64(cs.list[i].at) != at:
			cs.list = slices.Delete(cs.list, i, i+1)
		case changes.Rule.ReplacesEvents():
			cs.list[i].values = append(cs.list[i].values[:0], changes.Values[from:to]...)
		default:
			cs.list[i].values = append(cs.list[i].values, changes.Values[from:to]...)
		}
		from = to
	}
	cs.trim()
}
