package backup_test

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

func TestIncrementPrefersThePreviousReplica(t *testing.T) {
	f := func(previous string, results map[string]error, want ...string) {
		t.Helper()
		n := &nodes{results: results}
		m, to := newMaker(t, n, nil)
		base := shard.Base{Sealed: shard.SealedSet{{1}: true}, Nodes: map[shard.ID]string{0: previous}}
		if err := m.WriteIncrement(t.Context(), base, io.Discard); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(n.called, want) || to.shards[0].Node != want[len(want)-1] ||
			!maps.Equal(n.omitted, base.Sealed) {
			t.Errorf("called %v without %v, and got %+v; want %v", n.called, n.omitted, to.shards, want)
		}
	}
	f("c", nil, "c")
	f("removed", nil, "a")
	f("c", map[string]error{"c": errors.New("down")}, "c", "a")
}

// folder is a BackupFolder with a fixed result.
type folder struct {
	shelf
	added outbound.AddedBackup
	err   error
	keeps []int

	listed  []time.Time
	listErr error
}

func (f *folder) List(context.Context) ([]time.Time, error) { return f.listed, f.listErr }

func (f *folder) Add(
	_ context.Context, _ time.Time, keep int, write func(shard.Base, outbound.BackupWriter) error,
) (outbound.AddedBackup, error) {
	f.keeps = append(f.keeps, keep)
	return f.added, errors.Join(write(shard.Base{}, f), f.err)
}

// releases records for which backups pins were kept.
type releases struct {
	*backup.Maker
	kept []time.Time
}

func (r *releases) ReleasePins(_ context.Context, kept backup.Kept) error {
	r.kept = kept.Times
	return nil
}

func TestIncrementalSchedule(t *testing.T) {
	f := func(to *folder, wantRuns int, wantRelease bool, wantProblem string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
			defer cancel()
			observer := outboundmock.NewMockObserver(gomock.NewController(t))
			observer.EXPECT().BackupEnded(gomock.Any(), gomock.Any()).Times(wantRuns)
			m, _ := newMaker(t, &nodes{}, nil)
			source := &releases{Maker: m}
			to.added.Kept = []time.Time{time.Now()}
			s := backup.NewSchedule(backup.ScheduleConfig{
				Source: source, Observer: observer, Folder: to, Every: time.Hour, Keep: 2, Clock: states.Clock{},
				Timer: states.Clock{}, Store: &rack{}, Incremental: true,
			})
			if err := s.Run(ctx); err != nil || to.finished == nil || to.keeps[0] != 2 {
				t.Errorf("%v; finished=%v, keeping %v", err, to.finished, to.keeps)
			}
			if s.Problem() != wantProblem || s.Newest().IsZero() != (to.err != nil) ||
				(source.kept != nil) != wantRelease {
				t.Errorf(
					"problem %q, newest %v, pins of %v; want %q",
					s.Problem(),
					s.Newest(),
					source.kept,
					wantProblem,
				)
			}
		})
	}
	denied := fault.New(fault.Unavailable, outbound.CodeObjectStore, "denied")
	f(&folder{}, 1, true, "")
	f(&folder{err: denied}, 2, false, "the last scheduled backup failed: denied")
	f(&folder{added: outbound.AddedBackup{Damage: "decay"}}, 1, true, "the last scheduled backup is complete; decay")
	f(&folder{added: outbound.AddedBackup{PruneErr: denied}}, 1, false, "the last scheduled backup is complete; denied")
}

func TestBackupsOfTheOtherKindKeepTheirPins(t *testing.T) {
	f := func(incremental bool, listErr error) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
			defer cancel()
			observer := outboundmock.NewMockObserver(gomock.NewController(t))
			observer.EXPECT().BackupEnded(gomock.Any(), gomock.Any())
			m, _ := newMaker(t, &nodes{}, nil)
			source := &releases{Maker: m}
			old := time.Now().Add(-24 * time.Hour)
			tars, increments := &rack{begun: old}, &folder{listErr: listErr}
			if incremental {
				tars.stored = []time.Duration{0}
			} else {
				increments.listed = []time.Time{old}
			}
			s := backup.NewSchedule(backup.ScheduleConfig{
				Source: source, Observer: observer, Store: tars, Folder: increments, Incremental: incremental,
				Every: time.Hour, Keep: 1, Clock: states.Clock{}, Timer: states.Clock{},
			})
			if err := s.Run(ctx); err != nil || (s.Problem() == "") != (listErr == nil) {
				t.Fatalf("%v, problem %q", err, s.Problem())
			}
			if listErr != nil && source.kept != nil {
				t.Error("pins were released without a list of the backups")
			}
			if listErr == nil && !slices.ContainsFunc(source.kept, old.Equal) {
				t.Errorf("incremental=%v: pins are kept for %v, want also %v", incremental, source.kept, old)
			}
		})
	}
	f(true, nil)
	f(false, nil)
	f(false, errors.New("down"))
}
