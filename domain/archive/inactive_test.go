package archive

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// largeDeletion takes a little less than a tenth of DeletionsBytesMax.
func largeDeletion(n int) *Deletion {
	name, _ := metric.New(fmt.Sprintf("%s%02d", strings.Repeat("m", 95), n))
	return &Deletion{Metrics: slices.Repeat([]metric.Metric{name}, 1000), Range: calendar.AllTime()}
}

func TestRequiredDeletionIsRecordedOrRejected(t *testing.T) {
	tier.Slow(t)
	day := []Version{{Day: 1}}
	for _, s := range []State{{Former: day}, {Takeover: Takeover{Versions: day}}} {
		s.Unpurged = []Unpurged{{URL: "/gone", End: 2}} // It takes no room from the others.
		for n := range 22 {
			d := largeDeletion(n)
			if err := s.CheckInactive(*d); (err == nil) != (n < 10) {
				t.Errorf("the check of deletion %d: %v, want room for 10", n, err)
			}
			stuck := s
			stuck.Trouble.Code = CodeDiffers
			if err := stuck.CheckInactive(*d); (err == nil) != (n < 20) {
				t.Errorf("the check of deletion %d while a day differs: %v, want room for 20", n, err)
			}
			// Entries of format level 5 must apply as they did in its release.
			if _, changed, err := s.Apply(Change{DeleteInactive: d}); err != nil || changed != (n < 5) {
				t.Errorf("deletion %d, not required: recorded %v, %v; want the first 5", n, changed, err)
			}
			next, changed, err := s.Apply(Change{DeleteInactive: d, Required: true})
			if changed != (n < 20) || changed == errors.Is(err, errInactiveBacklog) {
				t.Errorf("deletion %d: recorded %v, %v; want the first 20, and then errors", n, changed, err)
			}
			s = next
			if got := s.Unrecorded(*d); got != (n >= 5) {
				t.Errorf("deletion %d: unrecorded %v, want the first 5 in the detached archive", n, got)
			}
		}
		if err := s.CheckInactive(*largeDeletion(0)); err != nil {
			t.Errorf("a repetition needs no room, but got %v", err)
		}
	}
}
