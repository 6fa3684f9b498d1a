package lineprotocol

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// longLine returns one line with the given number of distinct fields.
func longLine(fields int) []byte {
	b := []byte("m f0=0")
	for i := 1; i < fields; i++ {
		b = strconv.AppendInt(append(b, ",f"...), int64(i), 10)
		b = strconv.AppendInt(append(b, '='), int64(i), 10)
	}
	return b
}

func TestOneLineMayHoldAllSamplesOfABatch(t *testing.T) {
	d := newDecoder(t)
	for range 2 { // the second finds some of the fields in the cache
		d.Reset()
		observations, _, err := d.Decode(bytes.NewReader(longLine(metric.BatchSamplesMax)), Options{})
		if err != nil || len(observations) != metric.BatchSamplesMax {
			t.Fatalf("%d samples, %v", len(observations), err)
		}
		for i, o := range observations {
			if s := o.At(received); s.Value() != float64(i) || s.Series().Key() != fmt.Sprintf("m_f%d", i) {
				t.Fatalf("field %d became %s %v", i, s.Series().Key(), s.Value())
			}
		}
	}
	d.Reset()
	if cap(d.point.values) > lineFieldsKeptMax || cap(d.point.created.fields) > lineFieldsKeptMax {
		t.Errorf("capacity for %d fields of a line is kept", cap(d.point.values))
	}
}

// TestLinesWithFarTooManyFieldsAreRejected times out if fields are compared pairwise.
func TestLinesWithFarTooManyFieldsAreRejected(t *testing.T) {
	_, _, err := newDecoder(t).Decode(bytes.NewReader(longLine(20*metric.BatchSamplesMax)), Options{})
	if !errors.Is(err, metric.ErrTooManySamples) {
		t.Errorf("got %v, want %v", err, metric.ErrTooManySamples)
	}
}

// TestStringFieldsUseBoundedMemory uses a long measurement, which prefixes the metric name of every string field.
func TestStringFieldsUseBoundedMemory(t *testing.T) {
	const fields, measurementBytes, allocatedMax = 10_000, 64 << 10, 16 << 20
	d := newDecoder(t)
	body := strings.Repeat("m", measurementBytes) + " " + strings.Repeat(`a="",b="",`, fields/2) + `c=""`
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, skipped, err := d.Decode(strings.NewReader(body), Options{})
	runtime.ReadMemStats(&after)
	if err != nil || skipped.Fields != fields+1 || len(skipped.Names) != 3 {
		t.Fatalf("%d strings of %d metrics, %v", skipped.Fields, len(skipped.Names), err)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > allocatedMax {
		t.Errorf("decoding %d bytes took %d bytes of memory, want at most %d", len(body), allocated, allocatedMax)
	}
}

// TestGroupsGrowWithoutReindexing covers lines that each add a field, and therefore each create a new group.
func TestGroupsGrowWithoutReindexing(t *testing.T) {
	g, err := newGroup([]byte("m"))
	if err != nil {
		t.Fatal(err)
	}
	var more []field
	for i := range groupFieldsMax / 2 {
		made, err := g.newField(fmt.Appendf(nil, "f%d=", i))
		if err != nil {
			t.Fatal(err)
		}
		more = append(more, made)
	}
	g, more = g.with(more[1:]), more[:1]
	if allocations := testing.AllocsPerRun(10, func() { g.with(more) }); allocations > 2 { // the group and its fields
		t.Errorf("one field more takes %v allocations", allocations)
	}
	if at, found := g.with(more).find([]byte(more[0].key), 0); !found || at != len(g.fields) {
		t.Errorf("the new field is found at %d, %v", at, found)
	}
}

func TestLongTagsTimesManyFieldsAreBounded(t *testing.T) {
	line := "m,note=" + strings.Repeat("x", 100<<10) + string(longLine(10_000)[1:])
	if _, _, err := newDecoder(t).Decode(strings.NewReader(line), Options{}); !errors.Is(err, errKeysTooLarge) {
		t.Errorf("err=%v, want %v", err, errKeysTooLarge)
	}
}
