package outbox_test

import (
	"fmt"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/decbuf"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func TestCursorsChangeByCompareAndSwap(t *testing.T) {
	s := outbox.State{End: 5}
	f := func(from, to outbox.Cursor, want bool, floor uint64) {
		t.Helper()
		var got bool
		s, got = s.With(outbox.Change{From: from, To: to})
		decoded := outbox.ReadState(&decbuf.Reader{Rest: s.Append(nil)})
		if got != want || s.Floor() != floor || s.IsZero() || fmt.Sprint(decoded) != fmt.Sprint(s) {
			t.Fatalf("With=%v, %v (decoded %v), want %v and floor %d", s, got, decoded, want, floor)
		}
	}
	at := func(done, claimed uint64) outbox.Cursor {
		return outbox.Cursor{Destination: 1, Done: done, Claimed: claimed}
	}
	var none outbox.Cursor
	f(none, at(0, 0), true, 5)
	s.End = 9
	f(none, at(0, 0), false, 5)
	f(at(5, 5), at(5, 10), false, 5)
	f(at(5, 5), at(5, 7), true, 5)
	f(at(5, 5), at(5, 8), false, 5)
	f(at(5, 7), at(4, 7), false, 5)
	f(at(5, 7), at(7, 7), true, 7)
	f(at(7, 7), none, true, 9)
}

func TestRecordsRoundTrip(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		want := rapid.SliceOfN(rapid.Make[outbox.Sample](), 1, 5).Draw(t, "samples")
		var r outbox.Record
		for _, s := range want {
			r.Add(s)
		}
		if got, err := outbox.Samples([]outbox.Record{r}); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("Samples=%v, %v, want %v", got, err, want)
		}
		r.Data = r.Data[:rapid.IntRange(0, len(r.Data)-1).Draw(t, "length")]
		if _, err := outbox.Samples([]outbox.Record{r}); err == nil {
			t.Fatal("a truncated record was decoded")
		}
	})
}

// TestRequestsCostNoNewSample sends to a receiver that rejects a whole request for one sample that is out of order.
func TestRequestsCostNoNewSample(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		const sent = 3 // the newest timestamp of each series in earlier batches
		var batch []outbox.Sample
		newest := [2]int64{sent, sent}
		want := map[string]float64{}
		for i := range rapid.IntRange(1, 8).Draw(t, "samples") {
			key := rapid.ByteRange(0, 1).Draw(t, "series")
			at := rapid.Int64Range(1, 9).Draw(t, "at")
			batch = append(batch, outbox.Sample{Key: []byte{key}, At: at, Previous: newest[key], Value: float64(i)})
			newest[key] = max(newest[key], at)
			if at != sent {
				want[fmt.Sprint(key, at)] = float64(i)
			}
		}
		got := map[string]float64{}
		newest = [2]int64{sent, sent}
		for _, request := range outbox.Requests(batch, 3) {
			for _, s := range request {
				isLate := s.At <= newest[s.Key[0]]
				if len(request) > 3 || isLate != (request[0].At < sent) || isLate != (s.At < sent) {
					t.Fatalf("the request %v is too long or out of order", request)
				}
				newest[s.Key[0]] = max(newest[s.Key[0]], s.At)
				got[fmt.Sprint(s.Key[0], s.At)] = s.Value
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("sent %v, want %v", got, want)
		}
	})
}

func TestDistantTimestampsGetTheirOwnRequests(t *testing.T) {
	const minute = 60_000
	var batch []outbox.Sample
	for i, minutes := range []int64{200, 20, 215, 201, 21, 200, 202} {
		batch = append(batch, outbox.Sample{Key: []byte{byte(i)}, At: minutes * minute, Previous: outbox.NoPrevious})
	}
	f := func(want string) {
		t.Helper()
		var got [][]int64
		for _, request := range outbox.Requests(batch, 3) {
			var minutes []int64
			for _, s := range request {
				minutes = append(minutes, s.At/minute)
			}
			got = append(got, minutes)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("the requests have the minutes %v, want %s", got, want)
		}
	}
	f("[[20 21] [200 200 201] [202] [215]]")
	batch[0].Previous = 201 * minute // These two are late.
	batch[1].Previous = 201 * minute
	f("[[21] [200 201 202] [215] [20] [200]]")
}
