package sender_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

func TestDatabasesThatTakeTurns(t *testing.T) {
	// A write such as a10=5 has a letter for its database, its second and its value. Capitals write another series,
	// whose hash is equal.
	hasPeers := false
	f := func(name, writes, want string) {
		t.Helper()
		d := sender.Databases{HasPeers: hasPeers}
		got := ""
		for write := range strings.FieldsSeq(writes) {
			var letter rune
			var at metric.Timestamp
			var value float64
			_, errScan := fmt.Sscanf(write, "%c%d=%g", &letter, &at, &value)
			series, errKey := metric.ParseSeriesKey(fmt.Sprintf(`orders{other="%v"}`, letter < 'a'))
			o, err := metric.NewObservationAt(series, at*second, value)
			if errScan != nil || errKey != nil || err != nil {
				t.Fatal(errScan, errKey, err)
			}
			number, isOnly := d.Begin(string(letter))
			if isOnly || !d.IsContested(number, 7) {
				continue
			}
			if found, _ := d.Observe(number, 7, o.At(0)); len(found) > 0 {
				e := found[0]
				got = fmt.Sprintf("%s %s from %d to %d", e.Database, e.Metric, e.MixedFrom/second, e.MixedTo/second)
				break
			}
		}
		if got != want {
			t.Errorf("%s: found %q, want %q", name, got, want)
		}
	}
	f("in turns", "a0=100 b3=0 a10=110 b13=1 a20=120 b23=2", "b orders from 0 to 23")
	f("at the same times", "a0=100 b0=0 a10=110 b10=1 a20=120 b20=2", "b orders from 0 to 20")
	f("one lags", "a50=150 b0=0 a60=160 b10=1 a70=170 b65=6 a80=180 b75=7 a90=190 b85=8", "b orders from 40 to 85")
	f("three", "a0=100 b1=0 c2=50 a10=110 b11=1 c12=51 a20=120", "c orders from -8 to 20")
	f("renamed, with a late batch", "a0=0 a10=1 b30=3 a20=2 b40=4 b50=5", "")
	f("renamed again and again", "a0=0 b10=1 c20=2 d30=3 e40=4 f50=5", "")
	f("back and forth over weeks", "a0=0 b10=1 a20=2 b900000=3 a1800000=4 b2700000=5", "")
	f("mirrored", "a0=0 b0=0 b10=1 a10=1 a20=2 b20=2 b30=3 a30=3", "")
	f("a mirror that lags", "a0=0 a10=1 b0=0 a20=2 b10=1 a30=3 b20=2 b30=3 b40=4 a40=4 a50=5", "")
	f("a mirror that loses a batch", "a0=0 b0=0 a10=1 b20=2 a30=3 b30=3 a40=4 b40=4", "")
	f("other series", "a0=100 B3=0 a10=110 B13=1 a20=120 B23=2 a30=130 B33=3", "")

	hasPeers = true
	f("with a conflict", "a0=100 b0=0 a10=110 b10=1 a20=120 b20=2", "b orders from 0 to 20")
	var counters strings.Builder
	for i := range 12 {
		fmt.Fprintf(&counters, "a%d=%d b%d=0 ", 10*i, 100+i, 10*i+3)
	}
	f("two counters", counters.String(), "b orders from 0 to 93")
	for _, seed := range testseed.Range(t, 20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var counter, gauge, square strings.Builder
		for i := range 1000 { // The other copy of each point reaches another node.
			name := "ab"[i%2]
			fmt.Fprintf(&counter, "%c%d=%d ", name, i, i)
			fmt.Fprintf(&gauge, "%c%d=%d ", name, i, random.IntN(100))
			fmt.Fprintf(&square, "%c%d=%d ", name, i, i%2)
		}
		f("a mirrored counter", counter.String(), "")
		f("a mirrored gauge", gauge.String(), "")
		f("one that flips with the names", square.String(), "")
	}
}

// writeRounds has databases write a counter once a minute each. levels has a number for each database, and those with
// equal numbers are mirrors. It returns the databases that are separated, and those whose points of the last round would
// be mixed. With isFull, none is separated.
func writeRounds(
	t *testing.T, d *sender.Databases, levels []int, rounds int, order func() []int, isFull bool,
) (listed, mixed []int) {
	t.Helper()
	series := seriesOf(t, `orders{shop="rome"}`)
	for round := range rounds {
		mixed = nil
		for _, database := range order() {
			level := levels[database]
			at := metric.Timestamp(round)*60*second + metric.Timestamp(level)*second/10
			o, err := metric.NewObservationAt(series, at, float64(1+1000*level+round))
			if err != nil {
				t.Fatal(err)
			}
			number, isOnly := d.Begin(strconv.Itoa(database))
			if isOnly || !d.IsContested(number, 7) || slices.Contains(listed, database) {
				continue
			}
			found, isMixed := d.Observe(number, 7, o.At(0))
			if isMixed {
				mixed = append(mixed, database)
			}
			for _, e := range found {
				if name, _ := strconv.Atoi(e.Database); !isFull && !slices.Contains(listed, name) {
					listed = append(listed, name)
				}
			}
		}
	}
	return listed, mixed
}

func upTo(count int) []int {
	numbers := make([]int, count)
	for i := range numbers {
		numbers[i] = i
	}
	return numbers
}

func TestAllDatabasesButOneAreSeparated(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Get(t), 0))
	for _, count := range []int{2, 3, 4, 5, 12, 100} {
		for name, order := range map[string]func() []int{
			"steady": func() []int { return upTo(count) },
			"random": func() []int { return random.Perm(count) },
		} {
			rounds := 90
			if name == "steady" && count <= 12 {
				rounds = 11 // In a cluster, one writes alone and ten show the counters.
			}
			for _, hasPeers := range []bool{false, true} {
				listed, _ := writeRounds(t, &sender.Databases{HasPeers: hasPeers}, upTo(count), rounds, order, false)
				if len(listed) != count-1 {
					t.Errorf("%s order, peers=%v: %d of %d databases are separated", name, hasPeers, len(listed), count)
				}
			}
		}
	}
}

func TestMirrorsStayTogetherBesideAnotherDatabase(t *testing.T) {
	for _, hasPeers := range []bool{false, true} {
		f := func(levels []int, want ...int) {
			t.Helper()
			order := func() []int { return upTo(len(levels)) }
			listed, _ := writeRounds(t, &sender.Databases{HasPeers: hasPeers}, levels, 40, order, false)
			if slices.Sort(listed); !slices.Equal(listed, want) {
				t.Errorf("levels %v, peers=%v: separated %v, want %v", levels, hasPeers, listed, want)
			}
		}
		f([]int{1, 1, 1, 1})
		f([]int{1, 1, 2}, 2)
		f([]int{1, 2, 2}, 0)
		f([]int{1, 1, 2, 3}, 2, 3)
	}
}

func TestPointsStayMixedUntilTheOtherDatabaseStops(t *testing.T) {
	_, mixed := writeRounds(t, &sender.Databases{}, upTo(4), 40, func() []int { return upTo(4) }, true)
	if !slices.Equal(mixed, []int{1, 2, 3}) {
		t.Errorf("the points of %v would be mixed, want those of all databases but the first", mixed)
	}
	round := 0
	firstStops := func() []int {
		round++
		return upTo(2)[min(1, round/40):]
	}
	if _, mixed := writeRounds(t, &sender.Databases{}, upTo(2), 60, firstStops, true); mixed != nil {
		t.Errorf("twenty minutes after the first database has stopped, the points of %v would be mixed", mixed)
	}
}
