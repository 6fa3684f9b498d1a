package backup_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// objects is the store of an archive, in memory.
type objects struct {
	outbound.ObjectStore
	content map[string][]byte
	down    error
}

func (o *objects) Create(_ context.Context, name string, write func(io.Writer) error) error {
	var b bytes.Buffer
	if err := errors.Join(o.down, write(&b)); err != nil {
		return err
	}
	o.content[name] = b.Bytes()
	return nil
}

func (o *objects) List(_ context.Context, prefix string, visit func(outbound.ObjectInfo) error) (err error) {
	for _, name := range o.names(prefix) {
		err = errors.Join(err, visit(outbound.ObjectInfo{Name: name}))
	}
	return err
}

func (o *objects) Delete(_ context.Context, name string) error {
	delete(o.content, name)
	return nil
}

func (o *objects) names(prefix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o.content)), func(name string) bool {
		return !strings.HasPrefix(name, prefix)
	})
}

// archiving is a Maker in a cluster that writes an archive.
type archiving struct {
	*backup.Maker
	file    *shelf
	state   *cluster.State
	store   *objects
	guarded time.Time    // the retention time
	fence   func() error // nil: succeeds
}

func newArchiving(t *testing.T) *archiving {
	t.Helper()
	a := &archiving{state: states.New(t, "a"), store: &objects{content: map[string][]byte{}}, guarded: time.Now()}
	settings := archive.Settings{URL: "/archive", After: time.Hour, KeepLocal: time.Hour}
	if err := errors.Join(a.state.SetFormatLevel(cluster.LevelMin),
		a.state.ChangeArchive(archive.Change{Configure: &archive.Configure{To: settings}})); err != nil {
		t.Fatal(err)
	}
	a.step(t, archive.Step{Write: 1})
	controller := gomock.NewController(t)
	stores, documents := outboundmock.NewMockObjectStores(controller), outboundmock.NewMockDocuments(controller)
	stores.EXPECT().Open("/archive").Return(a.store, nil).AnyTimes()
	documents.EXPECT().Fence(gomock.Any()).AnyTimes().DoAndReturn(func(context.Context) error {
		if a.fence == nil {
			return nil
		}
		return a.fence()
	})
	a.Maker, a.file = newMaker(t, &nodes{}, func(c *backup.Config) {
		c.View, c.Documents = states.View(func() *cluster.State { return a.state }), documents
		c.Pins = backup.Pins{Self: c.Self, View: c.View, Stores: stores, Replies: states.Replies(func() outbound.Times {
			return outbound.Times{
				Cluster:   metric.Timestamp(time.Now().AddDate(9, 0, 0).UnixMicro()),
				Retention: outbound.RetentionTime{At: metric.Timestamp(a.guarded.UnixMicro())},
			}
		})}
		c.Pins.Ledger = a
	})
	return a
}

func (a *archiving) ChangeArchive(_ context.Context, c archive.Change) error {
	return a.state.ChangeArchive(c)
}

func (a *archiving) step(t *testing.T, steps ...archive.Step) {
	t.Helper()
	for _, step := range steps {
		step.After = a.state.Archive().Step
		if err := a.state.ChangeArchive(archive.Change{Step: &step}); err != nil {
			t.Fatal(err)
		}
	}
}

// The node hears of a day that was dropped during the backup only through the fence.
func TestReopeningFailsARunningBackup(t *testing.T) {
	t.Parallel()
	a := newArchiving(t)
	a.fence = func() error {
		a.state = a.state.Clone()
		a.step(t, archive.Step{Rewind: &archive.Rewind{Phase: archive.Loaded, Day: archive.DayMin}})
		return nil
	}
	if err := a.WriteBackup(t.Context(), io.Discard); !errors.Is(err, archive.ErrRewound) || a.file.finished != nil {
		t.Errorf("WriteBackup=%v, finished=%v; want %v", err, a.file.finished, archive.ErrRewound)
	}
	if !errors.Is(a.file.aborted, archive.ErrRewound) {
		t.Errorf("the reader gets %v, want %v", a.file.aborted, archive.ErrRewound)
	}
}

func TestDayDroppedDuringBackupIsPinned(t *testing.T) {
	t.Parallel()
	a, end := newArchiving(t), archive.Day(11)
	version := archive.Version{Day: 10, Attempt: "x", Checksum: "00"}
	a.fence = func() error {
		if len(a.file.shards) != 1 {
			t.Error("the state is taken before the last shard")
		}
		a.step(t, archive.Step{Closing: &end}, archive.Step{Closed: &end}, archive.Step{Commit: &version},
			archive.Step{Dropped: &end})
		return nil
	}
	if err := a.WriteScheduled(t.Context(), time.Unix(1764239400, 5e8), io.Discard); err != nil {
		t.Fatal(err)
	}
	pin, err := archive.DecodeIndex(a.store.content["pins/scheduled-c1-a-20251127T103000Z.json"])
	for _, got := range []archive.State{a.file.finished.Archive, pin.State} {
		if err != nil || got.Dropped != end || !slices.Equal(got.Versions, []archive.Version{version}) {
			t.Errorf("state=%+v, %v; want the dropped day in backup and pin", got, err)
		}
	}
}

func TestBackupWithoutStateIsIncomplete(t *testing.T) {
	t.Parallel()
	a, down := newArchiving(t), errors.New("down")
	f := func(want error) {
		t.Helper()
		a.file.finished = nil
		if err := a.WriteBackup(t.Context(), io.Discard); !errors.Is(err, want) ||
			(a.file.finished == nil) != (want != nil) {
			t.Errorf("WriteBackup=%v, finished=%v; want %v", err, a.file.finished, want)
		}
	}
	a.store.down = down
	a.step(t, archive.Step{Fence: true}) // Only the writer uses the store.
	f(nil)
	a.fence = func() error { return down }
	f(down)
	a.state = states.New(t, "a") // Without an archive the meta group is not needed.
	if err := a.state.SetFormatLevel(cluster.LevelMin); err != nil {
		t.Fatal(err)
	}
	f(nil)
}

func TestBackupWithoutTheStore(t *testing.T) {
	t.Parallel()
	a := newArchiving(t)
	f := func(wantWarning string, wantOwed int, wantProblem bool) {
		t.Helper()
		if err := a.WriteScheduled(t.Context(), time.Now(), io.Discard); err != nil {
			t.Fatal(err)
		}
		warning := a.file.finished.Warning
		if !strings.Contains(warning, wantWarning) || (warning == "") != (wantWarning == "") {
			t.Errorf("the warning is %q, want %q", warning, wantWarning)
		}
		err := a.ReleasePins(t.Context(), backup.Kept{Count: 1})
		if owed := a.state.Archive().PinsOwed(); owed != wantOwed || (err != nil) != wantProblem {
			t.Errorf("%d pins are owed, ReleasePins=%v; want %d, failure %v", owed, err, wantOwed, wantProblem)
		}
	}
	a.store.down = errors.New("down")
	f("the cluster writes it", 1, false)
	a.store.down = nil
	f("", 1, false)
}

func TestReleasePins(t *testing.T) {
	t.Parallel()
	a := newArchiving(t)
	others := []string{
		"pins/scheduled-c1-a-b-20250101T000000Z.json", "pins/scheduled-c2-a-20250101T000000Z.json",
		"pins/writer-1.json",
	}
	for _, name := range others {
		a.store.content[name] = nil
	}
	day := func(n int) time.Time { return time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC) }
	for n := 1; n <= 5; n++ {
		if err := a.WriteScheduled(t.Context(), day(n), io.Discard); err != nil {
			t.Fatal(err)
		}
	}
	// The backup of day 1 could not be removed, and that of day 4 was moved away.
	err := a.ReleasePins(t.Context(), backup.Kept{Times: []time.Time{day(1), day(5)}, Last: day(5), Count: 2})
	want := append([]string{
		"pins/scheduled-c1-a-20260101T000000Z.json", "pins/scheduled-c1-a-20260104T000000Z.json",
		"pins/scheduled-c1-a-20260105T000000Z.json",
	}, others...)
	if got := a.store.names(""); err != nil || !slices.Equal(got, want) {
		t.Errorf("ReleasePins=%v and left %q, want %q", err, got, want)
	}
}

// The cluster's clock is years ahead throughout.
func TestManualPinsExpireByRetentionTime(t *testing.T) {
	t.Parallel()
	a := newArchiving(t)
	f := func(days, wantPins int) {
		t.Helper()
		a.guarded = a.guarded.AddDate(0, 0, days)
		err := a.WriteBackup(t.Context(), io.Discard)
		if got := a.store.names("pins/manual-c1-a-"); err != nil || len(got) != wantPins {
			t.Errorf("WriteBackup=%v with the pins %q, want %d", err, got, wantPins)
		}
	}
	const foreign = "pins/manual-c2-a-19990101T000000Z.json"
	a.store.content[foreign] = nil
	f(0, 1)
	f(89, 2)
	f(2, 2)
	f(91, 1)
	if len(a.store.names(foreign)) == 0 {
		t.Error("the pin of another cluster is gone")
	}
}

func TestManualBackupSaysWhenItsPinExpires(t *testing.T) {
	t.Parallel()
	a, end := newArchiving(t), archive.Day(11)
	f := func(want string, steps ...archive.Step) {
		t.Helper()
		a.step(t, steps...)
		if err := a.WriteBackup(t.Context(), io.Discard); err != nil {
			t.Fatal(err)
		}
		b := a.file.finished
		want = strings.ReplaceAll(want, "DATE", b.TakenAt.AddDate(0, 0, 90).Format(time.DateOnly))
		if !strings.Contains(b.Warning, want) || (b.Warning == "") != (want == "") {
			t.Errorf("the warning is %q, want %q", b.Warning, want)
		}
	}
	f("", archive.Step{Closing: &end}, archive.Step{Closed: &end},
		archive.Step{Commit: &archive.Version{Day: 10, Attempt: "x", Checksum: "00"}})
	f("after DATE the backup can lose", archive.Step{Dropped: &end})
	f("has no pin", archive.Step{Fence: true})
}
