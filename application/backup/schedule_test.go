package backup_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// rack is a BackupStore and a Source in memory.
type rack struct {
	backup.Source // for incremental backups
	begun         time.Time
	stored        []time.Duration // when, since begun
	removed       []time.Duration
	pinned        []time.Time
	fails         []error // of the next backups
}

func (r *rack) List(context.Context) (times []time.Time, _ error) {
	for _, at := range slices.Sorted(slices.Values(r.stored)) {
		if !slices.Contains(r.removed, at) {
			times = append(times, r.begun.Add(at))
		}
	}
	return times, nil
}

func (r *rack) Add(_ context.Context, at time.Time, write func(io.Writer) error) error {
	if err := write(io.Discard); err != nil {
		return err
	}
	r.stored = append(r.stored, at.Sub(r.begun))
	return nil
}

func (r *rack) Remove(_ context.Context, at time.Time) error {
	r.removed = append(r.removed, at.Sub(r.begun))
	return nil
}

func (*rack) CheckErased() error { return nil }

func (r *rack) ReleasePins(_ context.Context, kept backup.Kept) error {
	r.pinned = kept.Times
	return nil
}

func (r *rack) WriteScheduled(context.Context, time.Time, io.Writer) error {
	if len(r.fails) == 0 {
		return nil
	}
	err := r.fails[0]
	r.fails = r.fails[1:]
	return err
}

func TestSchedule(t *testing.T) {
	f := func(name string, r *rack, want []time.Duration, failures int) {
		t.Helper()
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r.begun = time.Now()
				ctx, cancel := context.WithTimeout(t.Context(), 50*time.Hour)
				defer cancel()
				failed := 0
				observer := outboundmock.NewMockObserver(gomock.NewController(t))
				observer.EXPECT().BackupEnded(gomock.Any(), gomock.Any()).AnyTimes().Do(func(_ time.Time, err error) {
					if err != nil {
						failed++
					}
				})
				s := backup.NewSchedule(backup.ScheduleConfig{
					Source: r, Observer: observer, Store: r, Every: 24 * time.Hour, Keep: 2, Clock: states.Clock{},
					Timer: states.Clock{}, Folder: &folder{},
				})
				if err := s.Run(ctx); err != nil || failed != failures || !slices.Equal(r.stored, want) {
					t.Errorf("%v, %d failures, backups at %v; want %v", err, failed, r.stored, want)
				}
				if first := want[:len(want)-2]; !slices.Equal(r.removed, first) {
					t.Errorf("removed %v, want those that were made first: %v", r.removed, first)
				}
				if left, _ := r.List(ctx); !slices.Equal(r.pinned, left) {
					t.Errorf("pins are kept for %v, want %v", r.pinned, left)
				}
				if last := r.begun.Add(want[len(want)-1]); !s.Newest().Equal(last) || s.Problem() != "" {
					t.Errorf("the newest is of %v, problem %q; want %v", s.Newest(), s.Problem(), last)
				}
			})
		})
	}
	const day = 24 * time.Hour
	f("an empty shelf", &rack{}, []time.Duration{time.Minute, time.Minute + day, time.Minute + 2*day}, 0)
	f("a restart", &rack{stored: []time.Duration{-time.Hour}},
		[]time.Duration{-time.Hour, day - time.Hour, 2*day - time.Hour}, 0)
	f("a long stop", &rack{stored: []time.Duration{-9 * day}},
		[]time.Duration{-9 * day, time.Minute, time.Minute + day, time.Minute + 2*day}, 0)
	f("a clock that was ahead", &rack{stored: []time.Duration{400 * day}}, []time.Duration{400 * day, day, 2 * day}, 0)
	broken := []error{errors.New("a disk"), fault.New(fault.DiskFull, "backup_disk_full", "full")}
	f("failures", &rack{fails: broken}, []time.Duration{21 * time.Minute, 21*time.Minute + day, 21*time.Minute + 2*day},
		2)
}
