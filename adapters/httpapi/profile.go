package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// profileCPU names the CPU profile, which is recorded over time. All other profiles are snapshots.
	profileCPU            = "cpu"
	profileSecondsDefault = 10
	profileSecondsMax     = 30
)

var errProfileRunning = fault.New(fault.Conflict, "profile_running",
	"a CPU profile is already being recorded; try again when it is done")

// getProfile serves a pprof profile of the process. The Go runtime supports only one CPU profile at a time.
func (s *Server) getProfile(x *response.Exchange, r *http.Request, vars map[string]string) error {
	p, err := params.Parse(r, "seconds")
	if err != nil {
		return err
	}
	seconds, err := p.PositiveInt("seconds", profileSecondsMax)
	if err != nil {
		return err
	}
	var profile bytes.Buffer
	if name := vars["profile"]; name != profileCPU {
		found := pprof.Lookup(name)
		if found == nil {
			return fault.New(fault.NotFound, "profile_not_found",
				"there is no such profile; there are "+strings.Join(profiles(), ", "))
		}
		err = found.WriteTo(&profile, 0)
	} else if r.Method != http.MethodHead {
		err = recordCPUProfile(r.Context(), &profile, time.Duration(cmp.Or(seconds, profileSecondsDefault))*time.Second)
	}
	if err != nil {
		return err
	}
	x.Send(r, http.StatusOK, "application/octet-stream", profile.Bytes())
	return nil
}

// recordCPUProfile records a CPU profile for the given duration, or until ctx is done.
func recordCPUProfile(ctx context.Context, to *bytes.Buffer, duration time.Duration) error {
	if err := pprof.StartCPUProfile(to); err != nil {
		return errProfileRunning.WithCause(err)
	}
	defer pprof.StopCPUProfile()
	over := time.NewTimer(duration)
	defer over.Stop()
	select {
	case <-over.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// profiles returns the sorted names of all profiles.
func profiles() []string {
	names := []string{profileCPU}
	for _, p := range pprof.Profiles() {
		names = append(names, p.Name())
	}
	slices.Sort(names)
	return names
}
