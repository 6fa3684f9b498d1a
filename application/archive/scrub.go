package archive

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/ports/panics"
)

// scrubBytesPerSecond bounds the average rate at which the scrub reads.
const scrubBytesPerSecond = 4 << 20

// Scrubber reads the dropped days back, one after the other, and records which are damaged. Run it on every node; it
// works on the meta group's leader.
//
// Each day has an equal slot of the period. A new leader begins with the day whose slot it is, so no position is stored
// and restarts starve no day.
type Scrubber struct {
	Config
	period   time.Duration
	begun    bool
	next     archive.Day             // the first dropped day from here on is next
	due      time.Duration           // monotonic
	rechecks map[archive.Day]recheck // of the marked days
	problem  atomic.Pointer[string]
}

// NewScrubber returns a scrubber that reads each day once in a period, or only marked days if that is 0.
func NewScrubber(c Config, period time.Duration) *Scrubber {
	return &Scrubber{Config: c, period: period}
}

// Run works until ctx ends.
func (s *Scrubber) Run(ctx context.Context) error {
	for outbound.Sleep(ctx, s.Timer, idleWait) {
		if err := panics.Catch(func() error { return s.pass(ctx) }); err != nil && ctx.Err() == nil {
			s.Observer.TaskFailed("scrub the archive", err)
			s.problem.Store(new("archived days cannot be verified: " + outbound.FaultOf(err).Message()))
		}
	}
	return nil
}

// FindFailing reports, for /health, that the last day could not be read.
func (s *Scrubber) FindFailing() string {
	if problem := s.problem.Load(); problem != nil {
		return *problem
	}
	return ""
}

// pass verifies the days that are due. One that cannot be read is tried again until its slot ends.
func (s *Scrubber) pass(ctx context.Context) error {
	for {
		s.recheckMarked(ctx)
		state := s.state()
		days := state.View().Versions
		now, leads := s.Time.RetentionTime()
		if !leads || len(days) == 0 || s.period == 0 {
			s.begun = false
			s.problem.Store(nil)
			return nil
		}
		slot := s.period / time.Duration(len(days))
		if !s.begun {
			s.begin(days, slot, now)
		}
		if s.Clock.Monotonic() < s.due {
			return nil
		}
		v := days[max(slices.IndexFunc(days, func(v archive.Version) bool { return v.Day >= s.next }), 0)]
		err := s.scrub(ctx, state.URL, v)
		if err == nil || s.Clock.Monotonic() >= s.due+slot {
			s.next = v.Day + 1
			s.due += slot
		}
		if err != nil {
			return fmt.Errorf("verify %s: %w", v.Day, err)
		}
		s.problem.Store(nil)
	}
}

func (s *Scrubber) begin(days []archive.Version, slot time.Duration, now metric.Timestamp) {
	elapsed := time.Duration(max(int64(now), 0)%s.period.Microseconds()) * time.Microsecond
	s.begun = true
	s.next = days[int(elapsed/slot)%len(days)].Day
	s.due = s.Clock.Monotonic() - elapsed%slot
}

// scrub verifies a version and records the result. Damage is no error.
func (s *Scrubber) scrub(ctx context.Context, url string, v archive.Version) error {
	manifest, err := s.Files.Manifest(ctx, url, v)
	for i := 0; i < len(manifest.Objects) && err == nil; i++ {
		o := manifest.Objects[i]
		if err = s.Files.VerifyObject(ctx, url, o); err == nil {
			outbound.Sleep(ctx, s.Timer, time.Duration(o.Bytes)*time.Second/scrubBytesPerSecond)
			err = context.Cause(ctx)
		}
	}
	state := s.state()
	switch damaged := isDamage(err); {
	case state.URL != url:
		return nil
	case err != nil && !damaged:
		return err
	case damaged == slices.Contains(state.Damaged, v.Day):
		return nil
	default:
		ctx, cancel := context.WithTimeout(ctx, readMax)
		defer cancel()
		return s.Cluster.ChangeArchive(ctx, archive.Change{Checked: &archive.Checked{Version: v, Damaged: damaged}})
	}
}
