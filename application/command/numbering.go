package command

import (
	"encoding/binary"
	"slices"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// SeriesNumbering replaces series keys by series numbers in writes of gateways that do not know the numbers. The zero
// value is ready for use, by one goroutine at a time.
type SeriesNumbering struct {
	decoder Decoder
	numbers []uint32
}

// Highest returns the highest of outbound.Columns.Numbers in a Write. It returns 0 for a Write without numbers, and for
// all other data. It does not read keys or samples.
func (c *SeriesNumbering) Highest(data []byte) uint32 {
	h, body, err := DecodeHeader(data)
	if err != nil || h.Kind != Write {
		return 0
	}
	r := newReader(body)
	r.origin(&outbound.Columns{})
	if told := c.decoder.tableNumbers(&r); told == 0 || r.failed() {
		return 0
	}
	return slices.Max(c.decoder.numbers)
}

// Compact returns data or, if that is a Write with keys whose numbers are known, a new command with the numbers in
// their place, otherwise equal. number looks keys up as outbound.ShardWriter.NumberSeries does, and is called only if
// there are any. Data that cannot be decoded is returned as it is: the state machine rejects it.
func (c *SeriesNumbering) Compact(data []byte, number func(keys []string, numbers []uint32)) []byte {
	h, body, err := DecodeHeader(data)
	if err != nil || h.Kind != Write {
		return data
	}
	r := newReader(body)
	r.origin(&outbound.Columns{})
	tableAt := len(data) - len(r.Rest)
	c.decoder.table(&r)
	keys, numbered := c.decoder.columns.Keys, c.decoder.columns.Numbers
	if r.failed() || numbered != nil && !slices.Contains(numbered, 0) {
		return data
	}
	defer clear(keys)
	c.numbers = resize(c.numbers, len(keys))
	number(keys, c.numbers)
	found := false
	for i := range keys {
		if numbered != nil && numbered[i] > 0 {
			c.numbers[i] = numbered[i]
			continue
		}
		found = found || c.numbers[i] > 0
	}
	if !found {
		return data
	}
	compact := make([]byte, 0, len(data)+binary.MaxVarintLen32*len(keys))
	compact = append(compact, data[:tableAt]...)
	compact = appendTable(compact, keys, c.numbers)
	return append(compact, r.Rest...)
}
