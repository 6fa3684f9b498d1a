package parquet

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pq "github.com/apache/arrow-go/v18/parquet"

	"github.com/raftmetrics/raftmetrics/adapters/storage/chunk"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

func saved(tb testing.TB, content []byte) (path string) {
	tb.Helper()
	path = filepath.Join(tb.TempDir(), "file.parquet")
	check(tb, os.WriteFile(path, content, 0o600))
	return path
}

// TestAnyRowsDecode reads random rows of a file whose row groups have each encoding, with no, some and only NULLs.
func TestAnyRowsDecode(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	level := func(int) float64 { return math.Sqrt(float64(r.IntN(200))) }
	noise := func(i int) float64 { return float64(i) + r.Float64() }
	decimal := func(i int) float64 { return float64(70*i+r.IntN(70)) / 1000 }
	times, values := timestamps("time", pq.Repetitions.Required), floats("value", pq.Repetitions.Optional)
	marks := integers("mark", pq.Repetitions.Optional)
	written := newTable(times, values, marks)
	var want []sample
	at := int64(someDay.Start())
	for _, group := range []struct {
		rows   int
		value  func(i int) float64
		marked float64
	}{{groupRows, level, 0.3}, {groupRows, decimal, 0}, {groupRows, noise, 0.001}, {groupRows, level, 1}, {77, noise, 0.5}} {
		for i := range group.rows {
			at += 15e6 + int64(i/5000%2)*r.Int64N(9000)
			v := group.value(i)
			if r.Float64() < group.marked {
				v = []float64{metric.StaleMarker, math.Inf(-1), math.Float64frombits(0xFFFC<<48 | uint64(i))}[r.IntN(3)]
			}
			times.add(at)
			values.addIf(metric.IsFinite(v), v)
			marks.addIf(!metric.IsFinite(v), int64(math.Float64bits(v)))
			want = append(want, sample{at, math.Float64bits(v)})
		}
		check(t, written.added(group.rows))
	}
	path := saved(t, must(written.finish()))
	var got chunk.Samples
	read := func(batch rows) error {
		return decodeFile(object{}, path, func(f *columnFile) { decodeSamples(f, batch, &got) })
	}
	for range testseed.Cases(t, 60) {
		from := max(0, r.Int64N(5)*groupRows+76-r.Int64N(1<<r.IntN(18)))
		batch := rows{from, min(from+1+r.Int64N(1<<r.IntN(19)), int64(len(want)))}
		check(t, read(batch))
		decoded := flatten(rawdata.Series{Columns: []rawdata.Column{rawdata.ColumnOf(got.Times, got.Values)}})
		if !slices.Equal(decoded, want[batch.from:batch.to]) {
			t.Fatalf("the rows %v differ", batch)
		}
	}
	err := read(rows{int64(len(want) - 1), int64(len(want) + 1)})
	if err == nil || fault.From(err).Code() != outbound.CodeObjectDamaged {
		t.Errorf("a row beyond the end: got %v, want a damaged object", err)
	}
}

// TestDamagedFileIsAnError changes bytes of each kind of file, behind the back of the cache's checksums.
func TestDamagedFileIsAnError(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	f, marked := newFixture(t, Options{}), regular(`m{n="1"}`, someDay, 48)
	marked.Columns[0].Values()[7] = metric.StaleMarker
	f.write(t, someDay, sourceOf(regular(`m{n="0"}`, someDay, 48), marked))
	for kind, decode := range map[string]func(*columnFile){
		"samples": func(f *columnFile) { decodeSamples(f, rows{3, 96}, new(chunk.Samples)) },
		"hours":   func(f *columnFile) { decodeHours(f, rows{3, 48}) },
		"series":  func(f *columnFile) { decodePieces(f, f.rowsOfMetric("")) },
	} {
		o := object{Name: objectName(someDay, "first", kind+"-00000.parquet")}
		content := f.store.objects[o.Name]
		path := saved(t, content)
		check(t, decodeFile(o, path, decode))
		cases, failed := testseed.Cases(t, 600), 0
		for i := range cases {
			damaged, at := slices.Clone(content), r.IntN(len(content))
			switch i % 3 {
			case 0:
				damaged[at] ^= 1 << r.IntN(8)
			case 1: // Where a number was, there is a huge one.
				copy(damaged[at:], "\xfe\xff\xff\xff\xff\x7f"[r.IntN(4):])
			default:
				damaged = slices.Delete(damaged, at, min(at+1+r.IntN(20), len(damaged)))
			}
			check(t, os.WriteFile(path, damaged, 0o600))
			if err := decodeFile(o, path, decode); err != nil {
				failed++
				if fault.KindOf(err) != fault.Unavailable || !strings.Contains(fmt.Sprint(err), o.Name) {
					t.Fatalf("%s, byte %d: got %v, want an error that names the object", kind, at, err)
				}
			}
		}
		if failed < cases/3 { // The other bytes are not read, or have no meaning.
			t.Errorf("%s: %d of %d damaged files were errors", kind, failed, cases)
		}
	}
}

func TestColumnLargerThanItsFileIsNotAllocated(t *testing.T) {
	t.Parallel()
	f := threeParts(t, Options{})
	path := saved(t, f.store.objects[objectName(someDay, "first", "series-00000.parquet")])
	err := decodeFile(object{}, path, func(f *columnFile) {
		f.reader.MetaData().RowGroups[0].Columns[0].MetaData.TotalCompressedSize = 1 << 45
		f.rowsOfMetric("m")
	})
	if err == nil {
		t.Error("the file was decoded")
	}
}
