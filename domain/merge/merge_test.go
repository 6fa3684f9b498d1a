package merge_test

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// rowsOf parses words of the form [ID=]VALUE[@MICROSECOND]. A value that is no number is the text of a payload.
func rowsOf(text string) (rows []merge.Row) {
	for word := range strings.FieldsSeq(text) {
		var row merge.Row
		if id, rest, has := strings.Cut(word, "="); has {
			row.ID, _ = metric.NewEventID([]byte(id))
			word = rest
		}
		word, time, _ := strings.Cut(word, "@")
		at, _ := strconv.Atoi(time)
		values := metric.AppendPayload(nil, []byte(word))
		if number, err := strconv.ParseFloat(word, 64); err == nil {
			values = []float64{number}
		} else if word == "stale" {
			values = []float64{metric.StaleMarker}
		}
		for i, value := range values {
			row.At, row.Value = metric.Timestamp(at+i), value
			rows = append(rows, row)
		}
	}
	return sorted(rows)
}

func sorted(rows []merge.Row) []merge.Row {
	return slices.SortedStableFunc(slices.Values(rows), func(a, b merge.Row) int { return cmp.Compare(a.At, b.At) })
}

// apply returns the rows of a series after a merge.
func apply(t *testing.T, mode merge.Mode, stored, rows []merge.Row) ([]merge.Row, merge.Result) {
	t.Helper()
	series, _ := metric.ParseSeriesKey("m")
	var run rawdata.Run
	for _, r := range stored {
		run.Values = append(metric.AppendEventID(run.Values, r.ID), r.Value)
		run.Times = append(run.Times, slices.Repeat([]int64{int64(r.At)}, len(run.Values)-len(run.Times))...)
	}
	from := merge.Stored{Series: []merge.Extent{{}}, Read: func(rawdata.Query) (rawdata.Result, func(), error) {
		columns := []rawdata.Column{rawdata.ColumnOf(run.Times, run.Values)}
		return rawdata.Result{{{Series: series, Columns: columns}}}, func() {}, nil
	}}
	if len(stored) > 0 {
		from.Series[0] = merge.Extent{Series: series, Newest: stored[len(stored)-1].At}
	}
	plan, err := merge.Decide(mode, rows, from)
	if err != nil {
		t.Fatal(err)
	}
	var written []merge.Row
	for _, kept := range plan.Kept {
		written = merge.AppendRows(written, 0, rawdata.NewRegularColumn(int64(kept.At), 0, kept.Values))
	}
	written = append(written, plan.Write...)
	stored = slices.DeleteFunc(slices.Clone(stored), func(r merge.Row) bool {
		tied := func(o merge.Row) bool { return o.At == r.At }
		return slices.ContainsFunc(plan.Emptied, tied) || (plan.Rewrites && slices.ContainsFunc(written, tied))
	})
	return sorted(append(stored, written...)), plan.Result
}

func isSame(a, b merge.Row) bool {
	return a.ID == b.ID && a.At == b.At && math.Float64bits(a.Value) == math.Float64bits(b.Value)
}

func TestRules(t *testing.T) {
	t.Parallel()
	// report has the initial of each fate, and the number of overwritten samples.
	f := func(mode merge.Mode, stored, rows, want, report string) {
		t.Helper()
		after, result := apply(t, mode, rowsOf(stored), rowsOf(rows))
		var got []byte
		for _, fate := range result.Fates {
			got = append(got, "UAPRC"[fate])
		}
		got = fmt.Append(got, result.Overwritten)
		if string(got) != report || !slices.EqualFunc(after, rowsOf(want), isSame) {
			t.Errorf("%s with %v, want %s with %s", got, after, report, want)
		}
	}
	f(merge.Append, "1 a=1", "1 a=1 a=2 b=1 b=1 b=3 a=2@1", "1 a=1 1 b=1 a=2@1", "APCAPCA0")
	f(merge.Union, "1 2 a=1 0@5000", "1 1 3 7@2000 -0@5000", "1 2 a=1 1 3 7@2000 0@5000", "PAAAP0")

	f(merge.Restore, "2@-1 9", "1@-2 2@-1 3 4@1", "1@-2 2@-1 9 4@1", "APCA0")
	f(merge.Restore, "2 1 a=7", "1 1 2", "2 1 a=7 1", "PAP0")
	f(merge.Restore, "2 3 1", "1 2", "2 3 1", "PP0")
	f(merge.Restore, "1 3", "1 1 a=1", "1 3 a=1", "CCA0")
	f(merge.Restore, "1@1000", "ha", "ha 1@1000", "AA0")
	f(merge.Restore, "ha", "ha", "ha", "PP0")
	f(merge.Restore, "ha", "habcdefghi", "ha", "CCC0")
	f(merge.Restore, "5", "5 i2@1", "5 i2@1", "RRR1")

	f(merge.Replace, "1 a=1 2 3@1", "5 6@2", "a=1 5 3@1 6@2", "RA2")
	f(merge.Replace, "1 2", "2 1", "1 2", "PP0")
	f(merge.Replace, "a=1", "5", "a=1 5", "A0")
	f(merge.Replace, "1 a=1 b=1", "a=2 b=1 c=3", "1 a=2 b=1 c=3", "RPA1")
	f(merge.Replace, "ha", "5@1", "ha 5@1", "A0")
	f(merge.Replace, "ha", "hb", "hb", "RR1")

	f(merge.Remove, "1 a=1 b=1 a=2@1", "a=0 c=0 a=0@1 a=0@2", "1 b=1", "RPRP2")

	f(merge.History, "1 2@1000 9@9000", "1 3@1000 4@2000", "1 3@1000 4@2000 9@9000", "PRA1")
	f(merge.History, "1 2 3@1250 a=4@2000", "2 3@1000 4@2000", "1 2 3@1250 a=4@2000", "PPP0")
	f(merge.History, "1 a=2 3 4@1", "5", "a=2 5 4@1", "R2")
	f(merge.History, "1 stale@1000", "stale 2@1000 stale@2000", "1 2@1000 stale@2000", "PAA0")
	f(merge.History, "NaN ha@1000", "NaN stale@1000", "NaN ha@1000", "PP0")
	f(merge.History, "ha hb@1000 1@2000", "ha hc@1000 hd@2000", "ha hc@1000 hd@2000", "PPRRRR2")
	f(merge.History, "haaaaabbbbbbcccccc", "haaaaaccccccbbbbbb", "haaaaaccccccbbbbbb", "RRRR1")
	f(merge.History, "", "1 2 stale ha@1000 hbbbbbbbb@1000", "2 hbbbbbbbb@1000", "PAPPAPAA0")
}

func TestUnionReportsDifferingRows(t *testing.T) {
	t.Parallel()
	for rows, want := range map[string]int{"2": 1, "1 2": 0, "b=1": 1, "1@1": 1, "b=1@1": 0, "1@2": 0} {
		if _, got := apply(t, merge.Union, rowsOf("1 a=1@1"), rowsOf(rows)); got.Differing != want {
			t.Errorf("%s: %d differ, want %d", rows, got.Differing, want)
		}
	}
}

// TestUnionInAnyBatches interleaves and repeats the batches of several inputs.
func TestUnionInAnyBatches(t *testing.T) {
	t.Parallel()
	for _, seed := range testseed.Range(t, 300) {
		random := rand.New(rand.NewPCG(seed, 0))
		want, got := map[merge.Row]uint32{}, map[merge.Row]uint32{}
		inputs := make([][]merge.Row, 3)
		for i := range inputs {
			copies := map[merge.Row]uint32{}
			for range 30 {
				row := merge.Row{At: metric.Timestamp(600 * random.IntN(4)), Value: float64(random.IntN(3))}
				copies[row]++
				want[row] = max(want[row], copies[row])
				row.Copy = copies[row]
				inputs[i] = append(inputs[i], row)
			}
		}
		var stored []merge.Row
		for len(slices.Concat(inputs...)) > 0 {
			input := &inputs[random.IntN(len(inputs))]
			n := min(len(*input), 1+random.IntN(8))
			stored, _ = apply(t, merge.Union, stored, (*input)[:n])
			*input = (*input)[n*random.IntN(2):]
		}
		for _, row := range stored {
			row.Copy = 0
			got[row]++
		}
		if !maps.Equal(got, want) {
			t.Fatalf("seed %d: %v, want %v", seed, got, want)
		}
	}
}

// TestEventsAloneActAsBesideOtherRows compares the search for IDs with the general rules, which apply as soon as the
// millisecond has a row without an ID.
func TestEventsAloneActAsBesideOtherRows(t *testing.T) {
	t.Parallel()
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	draw := func(ids ...string) []merge.Row {
		var words []string
		for range 1 + random.IntN(8) {
			words = append(words, fmt.Sprintf("%s%d@%d", ids[random.IntN(len(ids))], random.IntN(3), random.IntN(3)))
		}
		return rowsOf(strings.Join(words, " "))
	}
	ids := []string{"a=", "b=", "order-000001=", "order-000002=", "0b9f1c52-7c1e-4f0a-9d57-3f6b1a2c4d5e="}
	other := rowsOf("7@999")
	for range 2000 {
		stored, _ := apply(t, merge.Append, nil, slices.Concat(draw(append(ids, "")...), other))
		rows := draw(ids...)
		mode := merge.Union + merge.Mode(random.IntN(int(merge.Remove-merge.Union)+1))
		got, gotResult := apply(t, mode, stored, rows)
		want, wantResult := apply(t, mode, stored, slices.Concat(rows, other))
		if !slices.EqualFunc(got, want, isSame) || !slices.Equal(gotResult.Fates, wantResult.Fates[:len(rows)]) ||
			gotResult.Overwritten != wantResult.Overwritten {
			t.Fatalf("seed %d, mode %d: %v over %v\n got %v %v\nwant %v %v",
				seed, mode, rows, stored, got, gotResult, want, wantResult)
		}
	}
}
