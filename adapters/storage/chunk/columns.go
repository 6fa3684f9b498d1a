package chunk

import (
	"encoding/binary"
	"math"
	"slices"
)

// columns holds the numbers of records, in a queue for each key. The encoder puts them in, and the decoder takes them
// out in the same order, so a record needs no place in the columns that it does not use. Each is stored as:
//
//	key - previous key     varint
//	count                  uvarint, 1 to SamplesMax
//	digits                 1 byte; only for floats
//	first number           varint
//	step, factor           varints; only if count > 1
//	groups                 one per 32 further numbers; omitted if the factor is 0
//	exceptions             their length as a uvarint, then as in a chunk of samples; only for floats
type columns struct {
	places    [fields << indexBits]uint16 // by key: the index in list + 1, or 0
	list      []column
	exhausted bool // take found no number

	numbers    numbers
	floats     []float64
	residuals  []int64
	exceptions []byte
}

type column struct {
	key    key
	values []int64 // of floats, the bits
	taken  int
}

// key identifies a column by a field (histogram.go) and an index, such as that of a bucket. Indexes wrap around, which
// costs only space.
type key uint16

const indexBits = 10

func keyOf(field int, index int64) key { return key(field<<indexBits) | key(index&(1<<indexBits-1)) }

func (k key) isFloat() bool {
	t := fieldTypes[k>>indexBits]
	return k == keyNumber || t == typeDouble || t == typeCounts || t == typeDoubles
}

// reset removes all columns and keeps their memory.
func (c *columns) reset() {
	for i := range c.list {
		c.places[c.list[i].key] = 0
	}
	c.list = c.list[:0]
	c.exhausted = false
}

// column returns the column of a key, which it adds if necessary.
func (c *columns) column(k key) *column {
	if n := len(c.list); c.places[k] == 0 {
		c.list = slices.Grow(c.list, 1)[:n+1]
		c.list[n] = column{key: k, values: c.list[n].values[:0]}
		c.places[k] = uint16(n + 1)
	}
	return &c.list[c.places[k]-1]
}

func (c *columns) put(k key, number int64) {
	to := c.column(k)
	to.values = append(to.values, number)
}

func (c *columns) take(k key) int64 {
	if place := c.places[k]; place > 0 {
		if from := &c.list[place-1]; from.taken < len(from.values) {
			from.taken++
			return from.values[from.taken-1]
		}
	}
	c.exhausted = true
	return 0
}

func bitsOf(value float64) int64 { return int64(math.Float64bits(value)) }
func floatOf(bits int64) float64 { return math.Float64frombits(uint64(bits)) }

// appendTo encodes all columns.
func (c *columns) appendTo(b []byte) []byte {
	previous := key(0)
	for _, one := range c.list {
		b = binary.AppendUvarint(binary.AppendVarint(b, int64(one.key)-int64(previous)), uint64(len(one.values)))
		previous = one.key
		if one.key.isFloat() {
			b = c.appendFloats(b, one.values)
		} else {
			b = c.appendIntegers(b, one.values)
		}
	}
	return b
}

func (c *columns) appendIntegers(b []byte, all []int64) []byte {
	var s sequence
	s, c.residuals = sequenceOf(all, c.residuals)
	b = binary.AppendVarint(b, all[0])
	if len(all) > 1 {
		b = binary.AppendVarint(binary.AppendVarint(b, s.step), s.factor)
	}
	if s.factor != 0 {
		for group := range slices.Chunk(c.residuals, groupSize) {
			b = appendGroup(b, group)
		}
	}
	return b
}

func (c *columns) appendFloats(b []byte, bits []int64) []byte {
	c.floats = slices.Grow(c.floats[:0], len(bits))[:len(bits)]
	setValues(c.floats, bits, asBits)
	c.numbers.set(c.floats)
	c.exceptions = c.numbers.appendExceptions(c.exceptions[:0], c.floats, 0, len(bits))
	b = c.appendIntegers(append(b, c.numbers.digits), c.numbers.all)
	return append(binary.AppendUvarint(b, uint64(len(c.exceptions))), c.exceptions...)
}

// read replaces the columns with those in the rest of a chunk.
func (c *columns) read(r *reader) {
	c.reset()
	for k := int64(0); len(r.Rest) > 0; {
		k += r.Varint()
		count := r.Uvarint()
		if uint64(k) >= uint64(len(c.places)) || count == 0 || count > SamplesMax {
			r.fail()
			return
		}
		to := c.column(key(k))
		to.values = slices.Grow(to.values[:0], int(count))[:count]
		if to.key.isFloat() {
			c.readFloats(r, to.values)
		} else {
			r.integers(to.values)
		}
	}
}

func (r *reader) integers(all []int64) {
	all[0] = r.Varint()
	if len(all) == 1 {
		return
	}
	s := sequence{step: r.Varint(), factor: r.Varint()}
	for i := 1; i < len(all); i += groupSize {
		s.read(r, all[i-1], all[i:min(i+groupSize, len(all))])
	}
}

func (c *columns) readFloats(r *reader, bits []int64) {
	digits := r.Byte()
	if digits > digitsMax && digits != asBits {
		r.fail()
		return
	}
	r.integers(bits)
	c.floats = slices.Grow(c.floats[:0], len(bits))[:len(bits)]
	setValues(c.floats, bits, digits)
	var placed placement
	for g := range placed.groups {
		placed.groups[g] = 1 + g*groupSize
	}
	exceptions := r.nested()
	exceptions.exceptions(c.floats, len(bits), &placed)
	if exceptions.err() != nil {
		r.fail()
	}
	for i, value := range c.floats {
		bits[i] = bitsOf(value)
	}
}
