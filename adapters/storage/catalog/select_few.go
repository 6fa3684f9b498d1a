package catalog

import "github.com/raftmetrics/raftmetrics/domain/metric"

// fewMax bounds the series that SelectFew selects from, so that it takes about a microsecond.
const fewMax = 256

// SelectFew is a fast path of Index.Select for the common query: few series, and only equality matchers. It compares
// IDs instead of strings. ok is false for other queries.
func (c *Catalog) SelectFew(ids []SeriesID, matchers metric.Matchers) (matched []SeriesID, ok bool) {
	if len(ids) > fewMax {
		return nil, false
	}
	var bufTags [stackTags]metric.Tag
	tags, all := matchers.AppendTags(bufTags[:0])
	if !all {
		return nil, false
	}
	var buf [stackTags]uint32
	wanted := buf[:0]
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
