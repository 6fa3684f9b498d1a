package aggregate_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/aggregatetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const rankedHour, rankedHours = 3600e6, 48

// rankedWindows returns the values of a request, a line for each window, and how often it has read the whole range.
// Hosts have a sample every 20 minutes. With isCrowded, the windows of all groups exceed the memory.
func rankedWindows(
	t *testing.T, req aggregate.Request, hosts [][]float64, isCrowded bool,
) (lines []string, passes int) {
	t.Helper()
	req.Now = rankedHours * rankedHour
	req.Query = mustQuery(t, aggregate.QuerySpec{
		GroupBy: []string{"host"}, Window: mustWindow(t, "1h"), Range: calendar.Between(0, req.Now-1),
	})
	result, err := aggregatetest.Compute(req, func(q aggregate.Query) (_ aggregate.Table, err error) {
		if isCrowded && !q.Window().IsZero() && q.ListedGroups() == nil {
			return aggregate.Table{}, aggregatetest.ErrTooLarge
		}
		if q.Range() == req.Query.Range() {
			passes++
		}
		b := aggregate.NewBuilder(q)
		for host, values := range hosts {
			fold := mustFold(t, b, host)
			for i := 0; i < len(values) && err == nil; i++ {
				if at := metric.Timestamp(i) * rankedHour / 3; q.Range().Interval().Contains(int64(at)) {
					err = fold.AddAll([]int64{int64(at)}, values[i:i+1])
				}
			}
		}
		return b.Table(), err
	})
	if err != nil {
		t.Fatal(err)
	}
	for r := result.Read(); r.NextGroup(); {
		for r.NextWindow() {
			line := []byte(r.Tags[0].Value)
			for _, v := range r.Values {
				line = fmt.Append(line, " ", v.Number, v.Null)
			}
			lines = append(lines, string(line))
		}
	}
	return append(lines, fmt.Sprint("truncated ", result.Truncated)), passes
}

// TestRankingOfFewGroupsReadsOnce has counters that grow by their number with each sample. The first ends early, after
// growing most.
func TestRankingOfFewGroupsReadsOnce(t *testing.T) {
	req := aggregate.Request{
		Aggregations: []aggregate.Aggregation{aggregate.Increase}, Ranking: &aggregate.Ranking{Count: 2},
	}
	for count, wantPasses := range map[int]int{4: 1, 700: 2} {
		hosts := make([][]float64, count)
		for host := range hosts {
			for i := range 3 * rankedHours {
				hosts[host] = append(hosts[host], float64(host*i))
			}
		}
		hosts[0] = []float64{0, 500_000}
		got, passes := rankedWindows(t, req, hosts, false)
		want := []string{"h00000 500000 false", fmt.Sprintf("h%05d %d false", count-1, 2*(count-1))}
		if !slices.Equal(got[:2], want) || len(got) != rankedHours+2 || passes != wantPasses {
			t.Errorf("%d hosts: %q in %d passes, want %q first, in %d", count, got, passes, want, wantPasses)
		}
	}
}

func TestRankingFromWindowsEqualsThatOfTheWholeRange(t *testing.T) {
	for _, seed := range testseed.Range(t, 200) {
		r := rand.New(rand.NewPCG(seed, 0))
		hosts := make([][]float64, 1+r.IntN(6))
		for host := range hosts {
			for range min(3*rankedHours, r.IntN(9*rankedHours)) {
				hosts[host] = append(hosts[host], float64(r.IntN(4))/10)
			}
		}
		req := aggregate.Request{
			Ranking: &aggregate.Ranking{Count: 1 + r.IntN(6), Least: r.IntN(2) == 0}, Limit: r.IntN(4),
			Fill: []aggregate.Fill{aggregate.FillNone, aggregate.FillZero, aggregate.FillPrevious}[r.IntN(3)],
		}
		names := []string{"increase,count", "delta,p50", "first", "last,avg", "stddev"}[r.IntN(5)]
		req.Aggregations, _ = aggregate.ParseAggregations(names)
		got, _ := rankedWindows(t, req, hosts, false)
		if want, _ := rankedWindows(t, req, hosts, true); !slices.Equal(got, want) {
			t.Fatalf("seed %d, %s:\n got %q\nwant %q", seed, names, got, want)
		}
	}
}
