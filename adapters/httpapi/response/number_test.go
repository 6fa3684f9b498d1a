package response

import (
	"math"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func TestAppendPlainMatchesStrconv(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		values := []float64{math.NaN(), math.Inf(1), 0, rapid.Float64().Draw(t, "any")}
		for n := rapid.Int64().Draw(t, "digits"); n != 0; n /= 7 {
			for digits := range 6 {
				values = append(values, float64(n)/math.Pow10(digits))
			}
		}
		for _, v := range values {
			for _, v := range []float64{v, -v, math.Nextafter(v, 1)} {
				if got, want := string(AppendPlain(nil, v)), strconv.FormatFloat(v, 'f', -1, 64); got != want {
					t.Fatalf("got %s, want %s", got, want)
				}
			}
		}
	})
}
