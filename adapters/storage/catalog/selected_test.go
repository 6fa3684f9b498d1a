package catalog_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/storage/catalog"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

// anyRows returns rows with every third ID, ascending. Each lacks some tags.
func anyRows(r *rapid.T, random *rand.Rand) []catalog.Row {
	rows := make([]catalog.Row, rapid.SampledFrom([]int{0, 1, 40, 2500}).Draw(r, "series"))
	for i := range rows {
		var tags []metric.Tag
		for _, key := range []string{"host", "rack", "zone"} {
			if random.IntN(4) > 0 {
				tags = append(tags, metric.Tag{Key: key, Value: fmt.Sprint("v", random.IntN(12))})
			}
		}
		checked, err := metric.NewTags(tags)
		if err != nil {
			r.Fatal(err)
		}
		first := int64(i + random.IntN(20))
		rows[i] = catalog.Row{
			ID: catalog.SeriesID(3 * i), Key: string(metric.AppendSeriesKey(nil, metricName(r, "m"), checked)),
			First: first, Last: first + random.Int64N(100), Value: float64(i),
		}
	}
	return rows
}

// selectedOf adds rows in a random order, and some of them twice.
func selectedOf(r *rapid.T, random *rand.Rand, rows []catalog.Row, previous *catalog.Selected) *catalog.Selected {
	b := catalog.NewSelectedBuilder(metricName(r, "m"), previous)
	shuffled := slices.Concat(rows, rows[:len(rows)/10])
	random.Shuffle(len(shuffled), func(i, k int) { shuffled[i], shuffled[k] = shuffled[k], shuffled[i] })
	for _, row := range shuffled {
		if b.AddKnown(row) {
			continue
		}
		_, tags, err := catalog.SplitKey(row.Key, nil)
		if err == nil {
			err = b.Add(row, tags)
		}
		if err != nil {
			r.Fatal(err)
		}
	}
	return b.Finish()
}

// TestSelectedEqualsItsRows takes the tags of some series from an earlier selection.
func TestSelectedEqualsItsRows(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(r, "seed"), 0))
		all := anyRows(r, random)
		rows := all[len(all)/4:]
		selected := selectedOf(r, random, rows, selectedOf(r, random, all[:len(all)/2], nil))
		var matchers metric.Matchers
		if rapid.Bool().Draw(r, "matches") {
			matchers = anySelection(r)
		}
		span := metric.AllTime
		if rapid.Bool().Draw(r, "bounded") {
			span.From = random.Int64N(int64(len(all)) + 200)
			span.To = span.From + random.Int64N(1000)
		}
		var want, reaching []catalog.SeriesID
		var parts catalog.Parts
		for _, row := range rows {
			series := selected.Series(row.ID)
			at, value, _ := selected.Newest(row.ID, &parts)
			if series.Key() != row.Key || at != row.Last || value != row.Value {
				r.Fatalf("series %v with %v at %d, want %+v", series, value, at, row)
			}
			if row.Last >= span.From && row.First <= span.To {
				reaching = append(reaching, row.ID)
				if matchers.Match(selected.Tags(row.ID, &parts)) {
					want = append(want, row.ID)
				}
			}
		}
		if got, err := selected.Select(r.Context(), matchers, span); err != nil || !slices.Equal(got, want) {
			r.Fatalf("Select(%v, %v)=%v, %v, want %v", matchers, span, got, err, want)
		}
		if got := selected.Reaching(selected.IDs(), span); !slices.Equal(got, reaching) {
			r.Fatalf("Reaching(%v)=%v, want %v", span, got, reaching)
		}
		if got := selected.CountNear(span); got < len(reaching) {
			r.Fatalf("CountNear(%v)=%d, want at least %d", span, got, len(reaching))
		}
	})
}

func TestWithoutEqualsFiltering(t *testing.T) {
	anyIDs := rapid.Map(rapid.SliceOf(rapid.Uint32Range(0, 40)), func(numbers []uint32) (ids []catalog.SeriesID) {
		for _, n := range numbers {
			ids = append(ids, catalog.SeriesID(n))
		}
		slices.Sort(ids)
		return slices.Compact(ids)
	})
	property.Check(t, func(r *rapid.T) {
		all, some := anyIDs.Draw(r, "all"), anyIDs.Draw(r, "some")
		want := slices.DeleteFunc(
			slices.Clone(all),
			func(id catalog.SeriesID) bool { return slices.Contains(some, id) },
		)
		if got := catalog.Without(all, some); !slices.Equal(got, want) {
			r.Fatalf("Without(%v, %v)=%v, want %v", all, some, got, want)
		}
	})
}
