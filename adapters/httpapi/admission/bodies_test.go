package admission

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/system"
)

func TestBodiesStayWithinTheirAccount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const available = 1 << 20
		bodies := NewBodies(100*available, system.NewLender(available, nil).Account(0))
		evicted := 0
		f := func(want bool, wantEvicted int) *Reservation {
			t.Helper()
			body, _ := bodies.Admit(0, func() { evicted++ })
			if _, got := body.Reach(available); got != want || evicted != wantEvicted {
				t.Fatalf("Reach=%v with %d evicted, want %v with %d", got, evicted, want, wantEvicted)
			}
			return body
		}
		release, err := bodies.Borrow(1)
		if err != nil {
			t.Fatal(err)
		}
		f(false, 0)
		release()
		f(true, 0).Close()
		f(true, 0)
		f(false, 0)
		time.Sleep(StalledAfter)
		f(true, 1)
	})
}

func TestSmallBodiesPassBesideLargeOnes(t *testing.T) {
	const available = 1 << 20
	bodies := NewBodies(available, system.NewLender(available, nil).Account(0))
	large, _ := bodies.admitRequest(available, func() {})
	if _, free := large.Reach(available); !free {
		t.Fatal("the large body does not fit")
	}
	f := func(declared, size int64, want bool) {
		t.Helper()
		body, free := bodies.admitRequest(declared, func() {})
		if free {
			defer body.Close()
			_, free = body.Reach(size)
		}
		if free != want {
			t.Errorf("%d bytes, declared as %d: admitted=%v, want %v", size, declared, free, want)
		}
	}
	f(37, 37, true)
	f(-1, ReserveStepBytes, true)
	f(37, ReserveStepBytes+1, false) // once it is decompressed
	f(ReserveStepBytes+1, 1, false)
}
