package sender_test

import (
	"fmt"
	"math/rand/v2"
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
			if e, found := d.Observe(number, 7, o.At(0)); found {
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
	f("three", "a0=100 b1=0 c2=50 a10=110 b11=1 c12=51", "c orders from -7 to 12")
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
