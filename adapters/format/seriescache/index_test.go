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
func offer(t *testing.T, r *Resolver, key string, number uint64) {
	t.Helper()
	s, err := metric.ParseSeriesKey(key)
	if err != nil {
		t.Error(err)
		return
	}
	memo := &inbound.SeriesMemo{}
	r.Add([]byte(key), nil, s.Attach(memo))
	memo.Place.Store(number<<32 | 3)
	memo.Number.Store(number)
}

// send sends the series from m<from> up to m<to> in requests of 1,000, and returns how many were found.
func send(t *testing.T, x *Index, from, to int) (found int) {
	t.Helper()
	r := x.NewResolver(keyFormat, keyParser{})
	defer r.Reset()
	for i := from; i < to; i++ {
		if i%1000 == 0 {
			r.Reset()
		}
		key := fmt.Sprint("m", i)
		kept, _ := r.Copy([]byte(key))
		s, ok := r.Find(kept, nil)
		if !ok {
			offer(t, r, key, uint64(i))
			continue
		}
		found++
		memo, _ := s.Attached().(*inbound.SeriesMemo)
		if memo.Number.Load() != uint64(i) || memo.Place.Load() != uint64(i)<<32|3 || s.KeyBytesMax() < len(key) ||
			s.Key() != key {
			t.Errorf("%s was found as %s with the number %d", key, s.Key(), memo.Number.Load())
		}
	}
	return found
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
	omitted := []string{metric.AlertStateName, strings.Repeat("x", 300), "m{a=\"\x01\"}"}
	for _, key := range append(omitted, "up") {
		offer(t, r, key, 1)
	}
	r.Add([]byte("unrecorded"), nil, series(t, "unrecorded").Attach(&inbound.SeriesMemo{}))
	r.Reset()
	for _, key := range append(omitted, "unrecorded", "") {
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
