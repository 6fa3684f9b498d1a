package seriescache

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var keyFormat = NewFormat()

type keyParser struct{}

func (keyParser) ParseSeries(head, tail []byte) (metric.Series, error) {
	return metric.ParseSeriesKey(string(head) + string(tail))
}

// offer adds a series as a decoder does, and notes its number as a recorder does.
func offer(tb testing.TB, r *Resolver, key string, number uint64) {
	tb.Helper()
	s, err := metric.ParseSeriesKey(key)
	if err != nil {
		tb.Error(err)
		return
	}
	memo := &inbound.SeriesMemo{}
	r.Add([]byte(key), nil, s.Attach(memo))
	memo.Place.Store(number<<32 | 3)
	memo.Number.Store(number)
}

// keys returns the keys from m<from> up to m<to>.
func keys(from, to int) (list [][]byte) {
	for i := from; i < to; i++ {
		list = append(list, fmt.Append(nil, "m", i))
	}
	return list
}

// findEach is FindAll by Find.
func findEach(r *Resolver, heads [][]byte, found []metric.Series) {
	for i, head := range heads {
		found[i], _ = r.Find(head, nil)
	}
}

// send sends the series from m<from> up to m<to> in requests of 1,000, and returns how many were found. The requests
// use Find and FindAll in turn.
func send(tb testing.TB, x *Index, from, to int) (found int) {
	tb.Helper()
	r := x.NewResolver(keyFormat, keyParser{})
	for request := 0; from < to; request, from = request+1, from+1000 {
		heads := keys(from, min(from+1000, to))
		all := make([]metric.Series, len(heads))
		if request%2 == 0 {
			r.FindAll(heads, all)
		} else {
			findEach(r, heads, all)
		}
		for i, s := range all {
			key, number := string(heads[i]), uint64(from+i)
			if s.IsZero() {
				offer(tb, r, key, number)
				continue
			}
			found++
			memo, _ := s.Attached().(*inbound.SeriesMemo)
			if memo.Number.Load() != number || memo.Place.Load() != number<<32|3 || s.KeyBytesMax() < len(key) ||
				s.Key() != key {
				tb.Errorf("%s was found as %s with the number %d", key, s.Key(), memo.Number.Load())
			}
		}
		r.Reset()
	}
	return found
}

// BenchmarkFind looks up known series in requests of 2,000.
func BenchmarkFind(b *testing.B) {
	const request = 2000
	for _, count := range []int{30_000, 2_000_000} {
		x := NewIndex(1 << 30)
		send(b, x, 0, count)
		r, heads, found := x.NewResolver(keyFormat, keyParser{}), keys(0, count), make([]metric.Series, request)
		run := func(name string, find func(*Resolver, [][]byte, []metric.Series)) {
			b.Run(fmt.Sprint(count, "/", name), func(b *testing.B) {
				for from := 0; b.Loop(); from = (from + request) % count {
					find(r, heads[from:from+request], found)
					r.Reset()
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/request, "ns/series")
			})
		}
		run("each", findEach)
		run("all", (*Resolver).FindAll)
	}
}

func TestIndexGrowsWithItsSeries(t *testing.T) {
	const count = 30_000
	x := NewIndex(1 << 30)
	var senders sync.WaitGroup
	for range 3 {
		senders.Go(func() { send(t, x, 0, count) })
	}
	senders.Wait()
	held, overflow := x.Series()
	if found := send(t, x, 0, count); found != count || held != count || overflow != 0 {
		t.Errorf("%d found, %d held, %d overflow, want all %d", found, held, overflow, count)
	}
	bytes := 0
	for i := range x.stripes {
		bytes += len(x.stripes[i].mu.slots) * slotBytes
	}
	if bytes > 80*count {
		t.Errorf("%d bytes a series, want at most 80", bytes/count)
	}
}

func TestFullIndexKeepsItsSeriesUntilTheyAreIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const capacity, count = stripeCount * 24, 3 * stripeCount * 24
		x := NewIndex(stripeCount * 32 * slotBytes)
		send(t, x, 0, count)
		for range 4 {
			time.Sleep(tickInterval)
			if found := send(t, x, 0, count); found != capacity {
				t.Fatalf("%d of %d series in turn were found, want %d", found, count, capacity)
			}
		}
		if held, overflow := x.Series(); held != capacity || overflow != count-capacity {
			t.Fatalf("%d held and %d overflow, want %d and %d", held, overflow, capacity, count-capacity)
		}
		time.Sleep((idleTicksWhenFull + 1) * tickInterval)
		send(t, x, count, count+1000)
		found := send(t, x, count, count+1000)
		if _, overflow := x.Series(); found != 1000 || overflow != 0 {
			t.Fatalf("after all series were replaced, %d of 1000 were found, with an overflow of %d", found, overflow)
		}
	})
}

func TestIndexOmitsWhatMustBeParsed(t *testing.T) {
	x := NewIndex(1 << 20)
	r := x.NewResolver(keyFormat, keyParser{})
	extended := []string{strings.Repeat("x", 300), "m{a=\"\x01\"}"}
	for _, key := range append(extended, metric.AlertStateName, "up") {
		offer(t, r, key, 1)
	}
	r.Add([]byte("unrecorded"), nil, series(t, "unrecorded").Attach(&inbound.SeriesMemo{}))
	r.Reset()
	for _, key := range extended {
		if s, ok := r.Find([]byte(key), nil); !ok || !s.IsExtended() {
			t.Errorf("%q was not found as an extended series", key)
		}
	}
	for _, key := range []string{metric.AlertStateName, "unrecorded", ""} {
		if _, ok := r.Find([]byte(key), nil); ok {
			t.Errorf("%q was found", key)
		}
	}
	_, whole := r.Find([]byte("up"), nil)
	_, split := r.Find([]byte("u"), []byte("p"))
	_, foreign := x.NewResolver(NewFormat(), keyParser{}).Find([]byte("up"), nil)
	if !whole || split || foreign {
		t.Errorf("found as added: %v, in two pieces: %v, in another format: %v", whole, split, foreign)
	}
}

// TestEachHalfOfADigestSeesEachBit covers the lengths at which Go's runtime hash switches algorithms.
func TestEachHalfOfADigestSeesEachBit(t *testing.T) {
	seen, other := map[uint64]bool{}, []byte("other")
	for _, length := range []int{1, 15, 16, 17, 32, 33, 64, 65, 128, 129, 256, 700} {
		for bit := range 8 * length {
			bytes := make([]byte, length)
			bytes[bit/8] = 1 << (bit % 8)
			for _, d := range []digest{
				keyFormat.digest(bytes, nil), keyFormat.digest(bytes, other), keyFormat.digest(other, bytes),
			} {
				for _, half := range d {
					if seen[half] {
						t.Fatalf("bit %d of %d bytes has the digest %x, of which a half is known", bit, length, d)
					}
					seen[half] = true
				}
			}
		}
	}
}
