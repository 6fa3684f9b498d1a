package upload

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestOverlaps(t *testing.T) {
	var identity inbound.ImportIdentity
	mode := merge.Union
	// f expects the values that are sent, or the counts and the example of a stop.
	f := func(stored, files, want string) {
		t.Helper()
		in, s := input{read: rowsOf(files), identity: identity}, newServer()
		s.scanned = rowsOf(stored)
		for i := range in.read {
			in.read[i].Mode = mode
		}
		l := limits{runBytes: 150, dictionaryBytes: 9999, requestRows: 3, tiesMax: 9, othersMax: 99}
		_, err := uploader{s, &memorySpool{}, l}.Upload(t.Context(), in)
		var sent []float64
		for _, values := range s.values {
			sent = append(sent, values...)
		}
		slices.Sort(sent)
		got := fmt.Sprint(sent)
		if err != nil {
			got = outcomeOf(t, stored, in)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s over %s, mode %d, %+v: %s, want %s", files, stored, mode, identity, got, want)
		}
	}
	f("a1/0/5", "a1/0/5 a1/0/7 a1/0/7 a2/0/6", "[5 6 7 7]")
	f("a1/0/5 a1/1/6 a1/2/7", "a1/0/5 a1/1/9 a1/2/7 a1/3/8", "revised +2 -1")
	f("a1/0/9", "a1/0/1 a1/0/2 a1/0/3 a1/0/4 a1/0/5", "revised +5 -1")
	f("a1/0/1", "a1/0/1 a1/0/2 a1/0/3 a1/0/4 a1/0/5", "[1 2 3 4 5]")
	f("", "a1/0/5 | a1/1/5 a2/0/5", "[5 5 5]")
	f("", "a1/0/5 a1/1/6 | a1/1/6 a1/2/7", "{Common:1 Rival:0 Repeated:0} 6 for 6")
	f("a1/0/4", "a1/0/5 a1/1/6 | a1/1/7", "{Common:0 Rival:1 Repeated:0} 7 for 6")
	f("", "a1/0/5/x | a1/0/5/x a1/0/6/y", "[5 6]")

	identity.CountsOnce = true
	f("", "a1/0/5 a1/0/5 | a1/0/5 a1/0/5 a1/0/5 a1/1/7 | a1/1/7", "[5 5 5 7]")
	f("", "a1/0/5 | a1/0/6", "Rival:1")
	identity.Adds = true
	f("a1/0/4", "a1/0/5 a1/0/6 | a1/0/6 a1/0/7", "[5 6 7]")
	identity.CountsOnce = false
	f("a1/0/4", "a1/0/5 a1/0/6 | a1/0/6 a1/0/7", "[5 6 6 7]")

	mode = merge.Replace
	f("", "a1/0/5 | a1/0/6", "[5 6]")
	identity.Adds = false
	f("a1/0/4", "a1/0/5", "[5]")
	f("", "a1/0/5 | a1/0/5", "Common:1")
	identity.CountsOnce = true
	f("", "a1/0/5 a1/1/8 a1/0/1/x | a1/0/6 a1/0/6", "[1 6 6 8]")

	mode, identity.CountsOnce = merge.Append, false
	f("a1/0/5", "a1/1/6", "[6]")
	f("a1/0/5", "a1/0/6", "revised")
	f("", "a1/0/5 | a1/0/6", "[5 6]")
	f("a1/0/5/x", "a1/0/5/x", "[5]")
	f("a1/0/5", "a1/0/5 a1/1/6", "Repeated:1")
	f("a1/0/5 a1/1/7", "a1/0/5 a1/1/6", "revised")
	identity.IsNew = true
	f("a1/0/5", "a1/0/5", "[5]")
}

// logIn returns the rows with these numbers of a series whose wall clock is read in a zone.
func logIn(zone *time.Location, from, to int, step time.Duration, value func(i int) int) (rows []row) {
	for i := from; i < to; i++ {
		at := time.Date(2025, time.March, 1, 0, 0, i*int(step/time.Second), 0, zone)
		r := newRow("a", metric.Timestamp(at.UnixMicro()), float64(value(i)), "")
		r.Mode = merge.Union
		rows = append(rows, r)
	}
	return rows
}

// zoneStop returns the offset with which rows are found to be stored, or "".
func zoneStop(t *testing.T, zone *time.Location, stored, rows []row) string {
	t.Helper()
	s := newServer()
	s.scanned = stored
	_, err := New(s, nil).Upload(t.Context(), input{read: rows, identity: inbound.ImportIdentity{Zone: zone}})
	if stop, is := errors.AsType[*inbound.DoublingError](err); is && stop.Doubling == inbound.OtherZone {
		return stop.StoredOffset.String()
	}
	return ""
}

func scattered(i int) int { return i * i * 7919 % 1009 }

func TestRowsInAnotherZone(t *testing.T) {
	york, _ := time.LoadLocation("America/New_York")
	london, _ := time.LoadLocation("Europe/London")
	nepal := time.FixedZone("", 345*60)
	f := func(first, second *time.Location, stored, rows int, step time.Duration, value func(int) int, want string) {
		t.Helper()
		got := zoneStop(t, second, logIn(first, 0, stored, step, value), logIn(second, 0, rows, step, value))
		if got != want {
			t.Errorf(
				"%d rows in %v, then %d in %v, every %v: %q, want %q",
				stored,
				first,
				rows,
				second,
				step,
				got,
				want,
			)
		}
	}
	f(time.UTC, york, 3, 3, time.Hour, scattered, "0s")
	f(time.UTC, york, 5, 5, time.Hour, scattered, "0s")
	f(time.UTC, york, 30, 60, 24*time.Hour, scattered, "0s") // The clocks change on March 9.
	f(time.UTC, york, 30_000, 30_000, time.Second, scattered, "0s")
	f(time.UTC, york, 100, 100, time.Hour, func(i int) int { return i % 24 }, "0s")
	f(time.UTC, london, 90, 90, 24*time.Hour, scattered, "0s")
	f(york, time.UTC, 100, 100, 7*time.Minute, scattered, "-5h0m0s")
	f(york, time.UTC, 4, 4, time.Minute, scattered, "-5h0m0s")
	f(nepal, york, 100, 150, time.Hour, scattered, "5h45m0s")
	f(york, york, 100, 150, time.Hour, scattered, "")

	// Only the second month lacks its zone.
	stored := slices.Concat(logIn(york, 0, 100, time.Hour, scattered), logIn(time.UTC, 110, 150, time.Hour, scattered))
	if got := zoneStop(t, york, stored, logIn(york, 0, 150, time.Hour, scattered)); got != "0s" {
		t.Errorf("got %q, want the later rows found in UTC", got)
	}
}

// TestScheduledImportsAreInOneZone imports constant, periodic and random values in batches, which follow each other,
// overlap or grow.
func TestScheduledImportsAreInOneZone(t *testing.T) {
	berlin, _ := time.LoadLocation("Europe/Berlin")
	dice := rand.New(rand.NewPCG(1, 153)).Perm(1000)
	values := []func(int) int{func(i int) int { return dice[i] % 5 }}
	for _, period := range []int{1, 2, 3, 4, 6, 12, 24} {
		values = append(values, func(i int) int { return i % period })
	}
	for kind, value := range values {
		for _, step := range []time.Duration{15 * time.Minute, time.Hour} {
			for _, size := range []int{1, 3, 4, 6, 24} {
				for end := size; end <= 3*size; end += size {
					for _, from := range []int{0, end / 2, end} {
						stored, rows := logIn(berlin, 0, end, step, value), logIn(berlin, from, end+size, step, value)
						if got := zoneStop(t, berlin, stored, rows); got != "" {
							t.Errorf("values %d every %v: rows %d to %d stop after %d", kind, step, from, end+size, end)
						}
					}
				}
			}
		}
	}
	constant := func(int) int { return 7 }
	between := logIn(time.FixedZone("", 1800), 0, 50, time.Hour, constant)
	if got := zoneStop(t, time.UTC, between, logIn(time.UTC, 0, 50, time.Hour, constant)); got != "" {
		t.Errorf("constant rows between stored ones stop with %s", got)
	}
}
