package catalog

import "github.com/raftmetrics/raftmetrics/domain/metric"

// fewMax bounds the series that SelectFew selects from, so that it takes about a microsecond.
const fewMax = 256

// SelectFew is Index.Select for the usual question, and much faster: few series, and matchers that are tags. It compares
// numbers instead of texts. ok is false for other questions.
func (c *Catalog) SelectFew(ids []SeriesID, matchers metric.Matchers) (matched []SeriesID, ok bool) {
	if len(ids) > fewMax {
		return nil, false
	}
	var roomTags [partsUsual]metric.Tag
	tags, all := matchers.AppendTags(roomTags[:0])
	if !all {
		return nil, false
	}
	var room [partsUsual]uint32
	wanted := room[:0]
	for _, tag := range tags {
		n, _, known := c.findTag(tag)
		if !known {
			return nil, true
		}
		wanted = append(wanted, n)
	}
	for _, id := range ids {
		if c.content.hasTags(c.content.series.At(uint32(id)).set, wanted) {
			matched = append(matched, id)
		}
	}
	return matched, true
}
