package scrape

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
)

// TestScrapesAreStoredTogether gives the scrapes of one slot different durations, and checks when each is stored.
func TestScrapesAreStoredTogether(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var all rounds
		f := func(ctx context.Context, took, want []int64) {
			t.Helper()
			slot, stored := time.Now(), make([]int64, len(took))
			var scrapes sync.WaitGroup
			for i, ms := range took {
				r := all.join(slot)
				scrapes.Go(func() {
					time.Sleep(time.Duration(ms) * time.Millisecond)
					first := r.add(pendingScrape{loop: &loop{activeTarget: &activeTarget{hash: uint64(i)}}})
					r.leave()
					if !first {
						return
					}
					for _, s := range r.gather(ctx, time.Minute) {
						stored[s.loop.hash] = time.Since(slot).Milliseconds()
					}
				})
			}
			scrapes.Wait()
			if !slices.Equal(stored, want) {
				t.Errorf("scrapes of %v ms were stored after %v, want %v", took, stored, want)
			}
		}
		f(t.Context(), []int64{3}, []int64{3})
		f(t.Context(), []int64{3, 40, 7}, []int64{40, 40, 40})
		f(t.Context(), []int64{3, 40, 260, 400, 10_000}, []int64{250, 250, 500, 500, 10_000})
		ended, end := context.WithCancel(t.Context())
		end()
		f(ended, []int64{3, 40}, []int64{3, 40})
	})
}

func TestTargetsShareTimesAndAreSpread(t *testing.T) {
	t.Parallel()
	for interval, want := range map[time.Duration]int{
		time.Minute: 60, 15 * time.Second: 15, 5 * time.Second: 10, time.Second: 17, time.Millisecond: 1,
	} {
		slots := map[int64]bool{}
		for i := range 2000 {
			slots[slotAt(hashOf("job", strconv.Itoa(i), ""), interval, time.Unix(1e9, 0)).UnixMilli()] = true
		}
		if len(slots) != want {
			t.Errorf("targets with an interval of %v have %d times, want %d", interval, len(slots), want)
		}
	}
}

// byTime keeps the last value of each time, as storage does.
type byTime struct {
	storage.AppenderV2
	values map[int64]float64
}

func (b byTime) Append(
	_ storage.SeriesRef, _ labels.Labels, _, at int64, v float64, _ *histogram.Histogram, _ *histogram.FloatHistogram,
	_ storage.AOptions,
) (storage.SeriesRef, error) {
	b.values[at] = v
	return 1, nil
}

// TestMarkersSpareSamplesOfTheSameRound marks a series stale that another target of the round has taken over.
func TestMarkersSpareSamplesOfTheSameRound(t *testing.T) {
	t.Parallel()
	stored := byTime{values: map[int64]float64{15_000: 7}}
	markStale(stored, labels.EmptyLabels(), 15_000, storage.AOptions{})
	if len(stored.values) != 2 || stored.values[slices.Max(slices.Collect(maps.Keys(stored.values)))] != 7 {
		t.Errorf("stored %v, want a marker, and the sample after it", stored.values)
	}
}
