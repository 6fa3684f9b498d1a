package archive

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
)

// recheckPauseMax bounds the pauses between the checks of a day that stays damaged.
const recheckPauseMax = 6 * time.Hour

// recheck is when a marked day is verified again.
type recheck struct {
	due   time.Duration // monotonic
	pause time.Duration // before due
}

// recheckMarked verifies the dropped days that are marked as damaged, first without delay and then with doubling
// pauses. The mark may come from trouble that has passed, or the objects may have been put back.
func (s *Scrubber) recheckMarked(ctx context.Context) {
	earlier := s.rechecks
	s.rechecks = map[archive.Day]recheck{}
	state := s.state()
	if _, leads := s.Time.RetentionTime(); !leads || len(state.Damaged) == 0 {
		return
	}
	var failure error
	for _, v := range state.View().Versions {
		if !slices.Contains(state.Damaged, v.Day) {
			continue
		}
		r := earlier[v.Day]
		if failure == nil && s.Clock.Monotonic() >= r.due { // After a failure, the others wait for the next pass.
			failure = s.scrub(ctx, state.URL, v)
			r.pause = min(max(2*r.pause, idleWait), recheckPauseMax)
			r.due = s.Clock.Monotonic() + r.pause
		}
		s.rechecks[v.Day] = r
	}
	if failure != nil && ctx.Err() == nil {
		s.Observer.TaskFailed("verify a damaged day of the archive", failure)
	}
}
