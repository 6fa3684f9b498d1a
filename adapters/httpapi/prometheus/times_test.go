package prometheus

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func TestTimeEncoderMatchesAppendTime(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		var times timeEncoder
		at, step := rapid.Int64Range(-1e14, 1e15).Draw(t, "start"), rapid.Int64Range(1, 1e8).Draw(t, "step")
		for range 100 {
			if got, want := string(times.append(nil, at)), string(appendTime(nil, at)); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
			at += step
		}
	})
}
