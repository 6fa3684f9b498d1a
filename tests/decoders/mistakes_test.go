package decoders

import (
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/tests/support/mutate"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// mistakes replace one cell in every row. Each is wrong in some cell of some format.
var mistakes = []string{
	"", `""`, "NaN", "null", "-", "0.5", "1e999", "x#", `"x#"`, "a", `"a"`, `"`, `"\q"`, `\`, "\"\xff\"", "\x01\x7f",
	"[{}]", "{",
}

const errorBytesMax = 8 << 10

// variant is a format with certain cells and one separator.
type variant struct {
	format
	separator string
}

func (v variant) String() string { return fmt.Sprintf("%q", v.row(v.cells)+v.separator) }

func (v variant) body(rows int) []byte {
	all := make([]string, rows)
	cells := make([]string, len(v.cells))
	for i := range all {
		number := strconv.Itoa(100_000 + i)
		for k, cell := range v.cells {
			cells[k] = strings.ReplaceAll(cell, "#", number)
		}
		all[i] = v.row(cells)
	}
	return []byte(v.head + strings.Join(all, v.separator) + v.tail)
}

func (v variant) with(cell int, text string) variant {
	v.cells = slices.Clone(v.cells)
	v.cells[cell] = text
	return v
}

func (f format) valid() variant { return variant{f, f.separators[0]} }

// wrong has each mistake in each cell, and a random byte, on one line and on many. Without LONG=1, a quarter.
func (f format) wrong(seed uint64) iter.Seq[variant] {
	return func(yield func(variant) bool) {
		random := rand.New(rand.NewPCG(seed, 0))
		for i, cell := range f.cells {
			damaged := slices.Insert([]byte(cell), random.IntN(len(cell)+1), byte(random.IntN(256)))
			for _, mistake := range append([]string{string(damaged)}, mistakes...) {
				if !tier.IsLong() && random.IntN(4) > 0 {
					continue
				}
				for _, separator := range f.separators {
					if !yield(variant{f, separator}.with(i, mistake)) {
						return
					}
				}
			}
		}
	}
}

// cost decodes a body with a new decoder, whose cache knows none of its series.
func (v variant) cost(rows int) (allocated int, took time.Duration, err error) {
	body := v.body(rows)
	decode := v.decoder()
	began := time.Now()
	allocated = mutate.Allocated(func() { err = decode(body) })
	return allocated, time.Since(began), err
}

// messageOf returns what a user sees of an error, which is not the cause of a fault.
func messageOf(err error) string {
	if fault.KindOf(err) == fault.Internal {
		return fmt.Sprint(err)
	}
	return fault.From(err).Message()
}

func TestWrongInputIsAsCheapAsRightInput(t *testing.T) {
	const (
		rows       = 100
		noiseBytes = 1 << 20 // the runtime counts allocations in spans
	)
	seed := testseed.Get(t)
	for _, f := range formats {
		t.Run(f.name, func(t *testing.T) {
			right, _, err := f.valid().cost(10 * rows)
			if err != nil {
				t.Fatalf("%v is not valid: %v", f.valid(), err)
			}
			for v := range f.wrong(seed) {
				small, _, _ := v.cost(rows)
				large, _, err := v.cost(10 * rows)
				if large > 4*right+noiseBytes || large > 20*small+2*noiseBytes {
					t.Errorf(
						"%v allocates %d KiB, a tenth of it %d, and valid rows %d",
						v,
						large>>10,
						small>>10,
						right>>10,
					)
				}
				if len(messageOf(err)) > errorBytesMax {
					t.Errorf("%v has an error of %d bytes: %.200v", v, len(messageOf(err)), err)
				}
			}
		})
	}
}

// TestRecordsWithManyMembers has another member in each record, or in each two, which all become tags.
func TestRecordsWithManyMembers(t *testing.T) {
	const members, bytesMax = 1000, 64 << 20
	for _, repeats := range []int{1, 2} {
		var text strings.Builder
		for i := range members * repeats {
			fmt.Fprintf(&text, `{"time":%d,"x%d":"h","value":%d}`+"\n", 1_700_000_000+i, i/repeats, 3*i)
		}
		var err error
		decode := files()
		allocated := mutate.Allocated(func() { err = decode([]byte(text.String())) })
		if err != nil || allocated > bytesMax {
			t.Errorf("%d of each: allocates %d MiB, %v; want at most %d", repeats, allocated>>20, err, bytesMax>>20)
		}
	}
}

func TestErrorsQuoteExcerpts(t *testing.T) {
	word := strings.Repeat("x", 50_000)
	digits := strings.Repeat("9", 50_000)
	for _, f := range formats {
		for i := range f.cells {
			for _, huge := range []string{word, `"` + word + `"`, digits} {
				v := f.valid().with(i, huge)
				if _, _, err := v.cost(2); len(messageOf(err)) > errorBytesMax {
					t.Errorf("%s, cell %d: an error of %d bytes: %.200v", f.name, i, len(messageOf(err)), err)
				}
			}
		}
	}
}

// BenchmarkWrongInput finds work that allocates nothing, such as scanning the preceding text for each mistake. It
// reports the slowest mistake of each format: its time over that of valid rows, and over that of a tenth of the rows.
func BenchmarkWrongInput(b *testing.B) {
	const rows, ratioMax = 10_000, 50
	seed := testseed.Get(b)
	for _, f := range formats {
		b.Run(f.name, func(b *testing.B) {
			var slowest variant
			var longest time.Duration
			for b.Loop() {
				for v := range f.wrong(seed) {
					if took := v.fastest(rows, longest); took > longest {
						slowest = v
						longest = took
					}
				}
			}
			ratio := longest.Seconds() / f.valid().fastest(rows, 0).Seconds()
			b.ReportMetric(ratio, "wrong/right")
			b.ReportMetric(longest.Seconds()/slowest.fastest(rows/10, 0).Seconds(), "all/tenth")
			b.Logf("%v takes %v", slowest, longest)
			if ratio > ratioMax {
				b.Errorf("that is %.0f times as long as valid rows, want at most %d", ratio, ratioMax)
			}
		})
	}
}

// fastest returns the shortest of a few runs, or the first that is below enough.
func (v variant) fastest(rows int, enough time.Duration) time.Duration {
	shortest := time.Duration(math.MaxInt64)
	for run := 0; run < 5 && shortest > enough; run++ {
		_, took, _ := v.cost(rows)
		shortest = min(shortest, took)
	}
	return shortest
}
