package samplejson

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestUnixTimesAreExact spells random microseconds of the years 1990 to 2250 in each unit.
func TestUnixTimesAreExact(t *testing.T) {
	seed := testseed.Get(t)
	random, d := rand.New(rand.NewPCG(seed, 0)), newDecoder(t)
	for range 2000 {
		want := 631e12 + random.Int64N(8200e12)
		digits := strconv.FormatInt(want, 10)
		for _, number := range []string{
			fmt.Sprintf("%d.%06d", want/1e6, want%1e6), fmt.Sprintf("%d.%03d", want/1e3, want%1e3), digits,
			digits + "999", digits + "e-6", digits + "E+3",
			fmt.Sprintf("%s.%sE%d", digits[:1], digits[1:], len(digits)-7),
		} {
			d.Reset()
			got, _, err := d.Decode([]byte(`{"metric_name":"a","value":1,"timestamp":` + number + `}`))
			if err != nil {
				t.Fatalf("%s: %v", number, err)
			}
			if at := int64(got[0].At(received).Timestamp()); at != want {
				t.Fatalf("%s is %d µs, want %d", number, at, want)
			}
		}
	}
}
