package parquet

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a Archive
		needed := archive.View{URL: "/store"}
		optional := archive.View{URL: "/store", Optional: true}
		stall := func() {
			_ = a.stalls.watch(needed, io.Discard, func(w io.Writer) error {
				time.Sleep(time.Minute)
				must(w.Write([]byte("progress")))
				time.Sleep(outbound.StallAfter)
				if got := a.Stalled(needed.URL); got != outbound.StallAfter || a.Stalled("/other") != 0 {
					t.Errorf("stalled for %v, want %v", got, outbound.StallAfter)
				}
				return context.Canceled
			})
		}
		f := func(view archive.View, wantTried bool) {
			t.Helper()
			err := a.stalls.watch(view, io.Discard, func(io.Writer) error { return nil })
			if (err == nil) != wantTried {
				t.Errorf("%+v: %v, want tried %v", view, err, wantTried)
			}
		}
		stall()
		f(optional, false)
		f(needed, true)
		f(optional, true)
		stall()
		time.Sleep(outageMemory)
		f(optional, true)
	})
}
