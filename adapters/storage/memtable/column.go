package memtable

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sort"
	"unsafe"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// Point is the time and value of a sample.
type Point struct {
	At    int64 // metric.Timestamp: microseconds
	Value float64
}

// Equal compares values bit by bit: 0 and -0 differ, on every replica alike.
func (p Point) Equal(q Point) bool {
	return p.At == q.At && math.Float64bits(p.Value) == math.Float64bits(q.Value)
}

const (
	// blockPoints is the length of a full block of raw points. Its 4 KiB are an allocator size class. A long series
	// wastes less than one block and is never copied again.
	blockPoints = 256
	// blockPointsFirst is the size of a series' first allocation. Shards with very many series have few samples of each
	// between two flushes.
	blockPointsFirst = 2
	pointBytes       = int64(unsafe.Sizeof(Point{}))
	columnBytes      = int64(unsafe.Sizeof(column{})) + 4 // including its slot
)

// column holds one series' samples of one generation: encoded chunks, full blocks, then a growing block. They are in
// log order, except that each chunk is sorted by time, which keeps the order of equal timestamps. A copy of the struct,
// taken under the table's lock, is an immutable snapshot, since appends only write beyond the lengths in the copy.
type column struct {
	tail    []Point
	full    *[]block // never changed in place; nil in short columns, which are most
	encoded *[]byte  // a list of chunks; nil if nothing is encoded
	newest  Point    // the sample with the latest time; of several, the last in the log
	oldest  int64
	series  catalog.SeriesID
	ordered bool // timestamps never decrease
	marked  bool // there are marks, see mark
	single  bool // no other sample without an event ID has the time of newest, here or before
}

// block is a full block of samples and marks.
type block struct {
	points []Point
	times  metric.Interval // covers its samples
}

// tailAsBlock returns the full tail as a block.
func (c *column) tailAsBlock() block {
	if c.ordered && !c.marked {
		return block{points: c.tail, times: metric.Interval{From: c.tail[0].At, To: c.tail[len(c.tail)-1].At}}
	}
	b := block{points: c.tail, times: metric.NoTime}
	for _, p := range c.tail {
		if p.At != markAt {
			b.times = b.times.Hull(metric.Instant(p.At))
		}
	}
	return b
}

// markAt is a time that no sample has. A point with it is a mark: its value is the Effect of the next sample. So series
// without replacing samples need no memory for effects.
const markAt = math.MinInt64

// mark sets the effect of the sample that is appended next. It returns the number of allocated bytes.
func (c *column) mark(e Effect) (grown int64) {
	if len(c.tail) == cap(c.tail) {
		grown = c.grow(2)
	}
	c.marked = true
	c.tail = append(c.tail, Point{At: markAt, Value: float64(e)})
	return grown
}

// append adds a sample and returns the number of allocated bytes.
func (c *column) append(p Point) (grown int64) {
	if len(c.tail) == cap(c.tail) {
		grown = c.grow(1)
	}
	switch {
	case c.isEmpty():
		c.newest, c.oldest, c.ordered, c.single = p, p.At, true, false
	case p.At >= c.newest.At:
		c.newest, c.single = p, false
	default:
		c.ordered = false
		c.oldest = min(c.oldest, p.At)
	}
	c.tail = append(c.tail, p)
	return grown
}

// isEmpty reports whether there is no sample yet. There may be a mark for the first one.
func (c *column) isEmpty() bool {
	return c.full == nil && c.encoded == nil && (len(c.tail) == 0 || c.marked && len(c.tail) == 1)
}

// appendRun appends samples, at least one, and returns the number of allocated bytes.
func (c *column) appendRun(times []int64, values []float64) (grown int64) {
	if !c.isEmpty() && times[0] < c.newest.At || !isAscending(times) {
		for i := range times {
			grown += c.append(Point{At: times[i], Value: values[i]})
		}
		return grown
	}
	if c.isEmpty() {
		c.oldest, c.ordered = times[0], true
	}
	last := len(times) - 1
	c.newest, c.single = Point{At: times[last], Value: values[last]}, false
	for len(times) > 0 {
		if len(c.tail) == cap(c.tail) {
			grown += c.grow(len(times))
		}
		n := min(cap(c.tail)-len(c.tail), len(times))
		dst := c.tail[len(c.tail) : len(c.tail)+n]
		for i := range dst {
			dst[i] = Point{At: times[i], Value: values[i]}
		}
		c.tail = c.tail[:len(c.tail)+n]
		times, values = times[n:], values[n:]
	}
	return grown
}

// isAscending reports whether times never decrease.
func isAscending(times []int64) bool {
	for i := 1; i < len(times); i++ {
		if times[i] < times[i-1] {
			return false
		}
	}
	return true
}

// grow allocates memory for at least one sample, and for up to expected ones.
func (c *column) grow(expected int) int64 {
	before := cap(c.tail)
	if before >= blockPoints {
		full := append(c.blocks(), c.tailAsBlock())
		c.full = &full
		c.tail = make([]Point, 0, blockPoints)
		return blockPoints * pointBytes
	}
	size := max(blockPointsFirst, 2*before)
	for size < min(before+expected, blockPoints) {
		size *= 2
	}
	larger := make([]Point, len(c.tail), size)
	copy(larger, c.tail)
	c.tail = larger
	return int64(cap(larger)-before) * pointBytes
}

// overlaps reports whether a sample may lie in [from, to].
func (c *column) overlaps(from, to int64) bool { return c.oldest <= to && c.newest.At >= from }

// blocks returns the full blocks.
func (c *column) blocks() []block {
	if c.full == nil {
		return nil
	}
	return *c.full
}

// pieces returns all samples and marks, equal timestamps in log order. A piece is valid until the next one.
func (c *column) pieces() iter.Seq[[]Point] { return c.piecesIn(math.MinInt64, math.MaxInt64) }

// piecesIn is like pieces, but may skip pieces without samples in [from, to].
func (c *column) piecesIn(from, to int64) iter.Seq[[]Point] {
	return c.piecesOfSlots(metric.Interval{From: from, To: to}, nil)
}

// piecesOfSlots is like pieces, but may skip pieces without samples in span, or in slots.
func (c *column) piecesOfSlots(span metric.Interval, slots rawdata.SlotTimes) iter.Seq[[]Point] {
	return func(yield func([]Point) bool) {
		if c.encoded != nil && !c.decode(span, slots, yield) {
			return
		}
		for _, b := range c.blocks() {
			piece := b.points
			if !slots.Overlap(b.times.Intersect(span)) {
				if !c.marked {
					continue
				}
				// The last point is a mark for the next block, or a sample that uses up a mark of the previous one.
				piece = piece[len(piece)-1:]
			}
			if !yield(piece) {
				return
			}
		}
		yield(c.tail)
	}
}

// each calls use with pieces that together have every sample in [from, to]. Pieces of an unordered column may also have
// samples outside the range. c must have no marks.
func (c *column) each(from, to int64, use func([]Point) error) error {
	for piece := range c.piecesIn(from, to) {
		if c.ordered {
			piece = clip(piece, from, to)
		}
		if len(piece) == 0 {
			continue
		}
		if err := use(piece); err != nil {
			return err
		}
	}
	return nil
}

// clip cuts points, ascending in time, to [from, to].
func clip(points []Point, from, to int64) []Point {
	if len(points) == 0 || points[len(points)-1].At < from || points[0].At > to {
		return nil
	}
	if points[0].At < from {
		points = points[sort.Search(len(points), func(i int) bool { return points[i].At >= from }):]
	}
	if points[len(points)-1].At > to {
		points = points[:sort.Search(len(points), func(i int) bool { return points[i].At > to })]
	}
	return points
}

// sortPoints sorts by time, keeping the log order of equal timestamps.
func sortPoints(points []Point) {
	slices.SortStableFunc(points, func(a, b Point) int { return cmp.Compare(a.At, b.At) })
}
