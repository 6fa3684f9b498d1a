package beat

import (
	"testing"
	"time"
)

func TestUntil(t *testing.T) {
	f := func(nowMillis int64, period time.Duration, wantMillis int64) {
		t.Helper()
		if got := Until(time.UnixMilli(nowMillis), period); got != time.Duration(wantMillis)*time.Millisecond {
			t.Errorf("Until(%d ms, %v)=%v, want %d ms", nowMillis, period, got, wantMillis)
		}
	}
	f(0, time.Second, 1000)
	f(999, time.Second, 1)
	f(30, Interval/2, 70)
	f(0, time.Second/2, 600)
	f(600, time.Second/2, 400)
}
