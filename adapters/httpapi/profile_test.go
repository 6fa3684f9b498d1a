package httpapi

import (
	"io"
	"net/http"
	"runtime/pprof"
	"strings"
	"testing"
)

func TestProfiles(t *testing.T) {
	rg := newRig(t, nil)
	f := func(target string, status int, want string) {
		t.Helper()
		a := rg.do(request("GET", target, ""))
		if a.Code != status || !strings.Contains(a.Body.String(), want) {
			t.Errorf("%s: %d %.200q, want %d with %q", target, a.Code, a.Body, status, want)
		}
	}
	const gzipped = "\x1f\x8b" // all profiles are compressed
	f("/debug/pprof/heap", http.StatusOK, gzipped)
	f("/debug/pprof/disk", http.StatusNotFound, "allocs, block, cpu, goroutine, goroutineleak, heap")
	f("/debug/pprof/cpu?seconds=31", http.StatusBadRequest, "from 1 to 30")
	f("/debug/pprof/cpu?seconds=1", http.StatusOK, gzipped)
	if err := pprof.StartCPUProfile(io.Discard); err != nil {
		t.Fatal(err)
	}
	defer pprof.StopCPUProfile()
	f("/debug/pprof/cpu", http.StatusConflict, "profile_running")
}
