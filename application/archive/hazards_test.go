package archive

import (
	"context"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/backup"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

// The tests of this file are those that the table in DESIGN.md names.

func TestSampleWhileItsDayIsRead(t *testing.T) {
	w := withHistory(t)
	w.on("samples done", "", func() {
		if w.record("late", (today-10).Start()) || w.record("b", (today-3).Start()) {
			t.Error("a shard accepted a sample of a day that is being read")
		}
	})
	w.settle()
	w.wantDays(today-2, today-5)

	w = withHistory(t)
	w.fail("bound")
	if w.passes() == nil || len(w.state().Versions) > 0 {
		t.Errorf("days were written although a shard has not confirmed: %+v", w.state())
	}
}

func TestEveryMetricIsArchived(t *testing.T) {
	w := withHistory(t)
	w.record("__custom__", (today - 9).Start())
	w.record(metric.JournalName, (today - 9).Start())
	w.record("ancient", 0)
	w.record("ancient", metric.TimestampMin)
	for i := range 70 { // several batches of series, and one series in pieces
		w.record(`wide{n="`+strings.Repeat("x", 1+i%35)+`"}`, (today - 8).Start())
		w.record(`wide{n="long"}`, (today-8).Start()+metric.Timestamp(i/30*i))
	}
	w.settle()
	if days, local := len(w.state().Versions), len(w.local); days != 10 || local != 5*3+1 {
		t.Errorf("%d days are archived and %d samples local, want 10, and 5 days with the journal", days, local)
	}
}

func TestDamagedUpload(t *testing.T) {
	w := withHistory(t)
	w.on("create day=", ".json done", func() { w.objects[w.objectsOf(today - 10)[1]] = []byte("other") })
	w.settle()

	w.objects[w.objectsOf(today - 5)[1]] = []byte("decayed")
	w.wait(day)
	w.settle()
	w.wantDays(today-1, today-4)
}

func TestTwoLeadersWriteOneDay(t *testing.T) {
	w := withHistory(t)
	var won archive.Version
	w.on("create day=", ".json done", func() {
		must(NewArchiver(w.config()).Pass(t.Context()))
		won = w.state().Versions[0]
	})
	w.settle()
	if got := w.state().Versions[0]; got != won || len(w.objectsOf(today-10)) != 6 {
		t.Errorf("%v counts, want %v of two whole attempts: %v", got, won, w.objectsOf(today-10))
	}
	for _, c := range w.late {
		if c.Step != nil {
			wantCode(t, w.cluster.ChangeArchive(c), "archive_changed")
		}
	}
}

func TestStoreDown(t *testing.T) {
	w := archived(t)
	w.wait(3 * day)
	for _, call := range []string{"list", "create day", "verify"} {
		w.fail(call)
		wantCode(t, w.passes(), errInjected.Code())
		if w.state().Written != today-2 || w.admin.FindFailing() == "" || w.admin.FindBehind() == "" {
			t.Errorf("with failing %s: %+v", call, w.admin.Known())
		}
		w.checkVisible()
	}
	w.intercept = nil
	w.settle()
	if got := w.admin.FindFailing() + w.admin.FindBehind(); got != "" {
		t.Errorf("after the outage: %s", got)
	}
}

// hangingStore never responds to a listing.
type hangingStore struct{ store }

func (hangingStore) List(ctx context.Context, _ string, _ func(outbound.ObjectInfo) error) error {
	<-ctx.Done()
	return context.Cause(ctx)
}

func TestStoreHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := archived(t)
		stores := outboundmock.NewMockObjectStores(gomock.NewController(t))
		stores.EXPECT().Open(url).Return(hangingStore{}, nil)
		w.archiver.Stores = stores
		w.archiver.Clock = states.Clock{}
		began := time.Now()
		wantCode(t, errOf(w.archiver.Pass(t.Context())), outbound.CodeObjectStore)
		if got := w.admin.FindFailing(); !strings.Contains(got, "did not respond") || time.Since(began) > time.Minute {
			t.Errorf("the problem is %q after %v", got, time.Since(began))
		}
	})
}

func TestStoreReplaced(t *testing.T) {
	w := archived(t)
	w.wait(day)
	w.objects = map[string][]byte{}
	wantCode(t, w.passes(), "archive_unrecognized")
	w.objects[url+"/writers/0000000001.json"] = []byte(`{"cluster_id":"other"}`)
	wantCode(t, w.passes(), "archive_unrecognized")
	w.wantDays(today-2, today-5)
}

func TestNodeCannotRead(t *testing.T) {
	w := withHistory(t)
	w.fail("nodes")
	wantCode(t, w.passes(), errInjected.Code())
	w.wantDays(today-2, today-10)
}

func TestClocksSetBackShortenNoGrace(t *testing.T) {
	w := archived(t)
	w.wait(15 * day)
	w.settle()
	old := w.objectsOf(today - 10)
	w.wait(-1000 * day)
	must(w.remove("a", today-10, today-9))
	w.settle()
	w.wait(1001 * day)
	w.settle()
	if got := w.objectsOf(today - 10); len(got) != len(old)+1 {
		t.Errorf("a day after the rewrite: %v, want %v and a manifest", got, old)
	}
}

func TestDeletionWhileItsDayIsWritten(t *testing.T) {
	w := withHistory(t)
	w.on("create day=", ".json done", func() { must(w.remove("a", today-10, today)) })
	w.settle()
	w.wantDays(today-2, today-5)
	if all, _, _ := w.samplesOf(url, w.state().Versions[0]); len(all) != 1 || len(w.state().Deletions) > 0 {
		t.Errorf("the files have %v, and the state %v", all, w.state().Deletions)
	}
}

func TestDeletionWithoutTombstone(t *testing.T) {
	w := archived(t)
	w.fail("change")
	wantCode(t, errOf(w.remove("a", today-5, today-4)), errInjected.Code())
	w.intercept = nil
	w.wait(day)
	wantCode(t, w.passes(), "archive_differs")
	must(w.remove("a", today-5, today-4))
	w.settle()
	w.wantDays(today-1, today-4)
}

func TestTombstoneSparesLaterSamples(t *testing.T) {
	w := archived(t)
	w.late = nil
	must(w.remove("b", today-10, today+10))
	deletion := w.late[0]
	w.record("b", (today - 1).Start())
	w.wait(10 * day)
	w.settle()
	if err := w.cluster.ChangeArchive(deletion); err != nil {
		t.Fatal(err)
	}
	w.settle()
}

func TestLongerRetentionRevivesNothing(t *testing.T) {
	w := archived(t)
	if err := w.retain("200h,b=1h"); err != nil {
		t.Fatal(err)
	}
	w.checkVisible()
	if err := w.retain("0"); err != nil {
		t.Fatal(err)
	}
	w.checkVisible()
	w.record("b", (today - 1).Start()) // before the former cut-off, in a day that is still open
	w.wait(10 * day)
	w.settle()
	if s := w.state(); len(s.Cutoffs) > 0 || s.Versions[0].Day != today-9 {
		t.Errorf("cut-offs %v and days %v are left", s.Cutoffs, s.Versions)
	}
}

func TestAdoptionFencesTheWriter(t *testing.T) {
	first := archived(t)
	second := first.restored("second")
	first.wait(2 * day)
	first.settle()
	second.now = first.now
	objects := len(first.objects)
	second.settle()
	if len(first.objects) != objects || second.admin.FindReadOnly() == "" || second.record("b", (today-3).Start()) {
		t.Fatalf("the restored cluster has changed the store, or has open days: %+v", second.state())
	}
	first.wait(day)
	first.on("create day=", ".json done", func() { must(second.adopt(inbound.ClusterSide)) })
	first.record("b", today.Start())
	first.settle()
	first.wantDays(today, today-3)
	if first.admin.FindFenced() == "" || must(second.adopt(inbound.ClusterSide)).Generation != 2 {
		t.Fatalf("%+v and %+v", first.state(), second.state())
	}
	// The day that was complete, though in no index, is taken over.
	second.want = slices.Clone(first.want)
	must(second.remove("a", today-10, today))
	for range 3 {
		second.settle()
		second.wait(15 * day)
	}
	first.checkVisible()
}

func TestAttachment(t *testing.T) {
	first := archived(t)
	w := newWorld(t, "second")
	w.objects = first.objects
	w.record("own", (today - 3).Start())
	w.set(inbound.ArchiveRequest{URL: url})
	wantCode(t, w.passes(), "archive_overlaps")
	wantCode(t, errOf(w.adopt("")), "archive_days_differ")
	w.checkVisible()

	must(w.remove("own", today-3, today))
	w.want = slices.DeleteFunc(slices.Clone(first.want), func(s sample) bool { return s.At >= (today - 2).Start() })
	w.settle()
	if w.state().Role != archive.Reader || w.record("own", (today-3).Start()) {
		t.Errorf("%+v, want a reader with closed shards", w.state())
	}
}

func TestCollector(t *testing.T) {
	w := archived(t)
	w.objects[url+"/day=2026-01-01/notes.txt"] = []byte("not ours")
	w.objects[url+"/pins/mine"] = must(archive.Index{State: w.state()}.Encode())
	must(w.remove("a", today-10, today-9))
	w.settle()
	w.objects[url+"/pins/unreadable"] = []byte("{")
	want := func(d archive.Day, objects int) {
		t.Helper()
		if got := w.objectsOf(d); len(got) != objects {
			t.Fatalf("%v, want %d objects", got, objects)
		}
	}
	w.wait(15 * day)
	wantCode(t, w.passes(), "archive_index_invalid")
	delete(w.objects, url+"/pins/unreadable")
	w.settle()
	want(today-10, 4) // pinned
	delete(w.objects, url+"/pins/mine")
	must(w.remove("a", today-9, today-8))
	w.settle()
	w.wait(13 * day)
	w.settle()
	want(today-10, 2) // the new manifest, and the part that it inherited
	want(today-9, 4)
	w.wait(2 * day)
	w.settle()
	want(today-9, 2)
	if w.objects[url+"/day=2026-01-01/notes.txt"] == nil {
		t.Error("a stranger's object was deleted")
	}
}

func TestMoveToAnotherStore(t *testing.T) {
	w := archived(t)
	move := func() error { return errOf(w.admin.Set(t.Context(), inbound.ArchiveRequest{URL: "/copy"})) }
	wantCode(t, errOf(w.admin.Set(t.Context(), inbound.ArchiveRequest{Off: true})), "archive_in_use")
	wantCode(t, move(), "archive_unrecognized")
	for _, name := range w.names(url) {
		w.objects["/copy"+strings.TrimPrefix(name, url)] = w.objects[name]
	}
	part := w.names("/copy/day=")[1]
	w.objects[part] = w.objects[part][1:]
	wantCode(t, move(), "archive_unrecognized")
	w.objects[part] = w.objects[w.names(url + "/day=")[1]]
	if err := move(); err != nil {
		t.Fatal(err)
	}
	w.archiver.Initial, w.admin.Initial = archive.Settings{URL: url}, archive.Settings{URL: url}
	w.wait(day)
	w.settle()
	if w.state().URL != "/copy" || w.admin.FindIgnored() == "" {
		t.Errorf("the option has replaced the state, or is ignored in silence: %+v", w.state())
	}
}

func TestRestoredShardsDiffer(t *testing.T) {
	first := withHistory(t)
	must(first.remove("a", today-4, today-3))
	must(first.remove("b", today-4, today-3))
	first.settle()
	w := first.restored("second")
	w.record("b", (today - 5).Start())
	w.record("c", (today - 4).Start()) // a day without a version
	w.record("c", (today - 3).Start())
	must(w.adopt(inbound.ClusterSide))
	w.wait(3 * day)
	w.settle()
	w.wantDays(today+1, today-2)
}

func TestCopyOfTheCluster(t *testing.T) {
	for _, lead := range []time.Duration{0, day} { // the copy is at the same revision, or behind
		first := archived(t)
		clone := first.restored("first")
		clone.cluster, clone.bounds, clone.random = first.cluster, first.bounds, rand.New(rand.NewPCG(2, 2))
		first.wait(lead)
		for range 4 {
			for _, w := range []*world{first, clone} {
				w.wait(10 * day)
				w.settle()
			}
		}
		first.checkVisible()
		if first.state().Role != archive.Writer || clone.admin.FindFenced() == "" {
			t.Fatalf("roles %s and %s, want one writer", first.state().Role, clone.state().Role)
		}
		must(clone.adopt(inbound.ClusterSide))
		for range 3 {
			clone.settle()
			clone.wait(15 * day)
		}
		first.checkVisible()
	}
}

func TestCollectorAfterAPause(t *testing.T) {
	w := archived(t)
	w.set(inbound.ArchiveRequest{After: 36500 * day, KeepLocal: 36500 * day})
	must(w.remove("a", today-10, today-9))
	w.settle()
	w.wait(15 * day)
	w.settle()
	if got := w.objectsOf(today - 10); len(got) != 2 {
		t.Errorf("%v, want no object with deleted samples", got)
	}
}

// noFile is a format of backups that writes nothing.
type noFile struct {
	outbound.BackupFormat
	outbound.BackupWriter
}

func (f noFile) NewWriter(io.Writer) outbound.BackupWriter { return f }
func (noFile) Begin() error                                { return nil }
func (noFile) Abort(error)                                 {}
func (noFile) Finish(outbound.Backup) error                { return nil }

func TestCollectorHonoursBackups(t *testing.T) {
	w := archived(t)
	c := gomock.NewController(t)
	peers, node := outboundmock.NewMockPeers(c), outboundmock.NewMockNode(c)
	documents, clock, view := outboundmock.NewMockDocuments(c), outboundmock.NewMockClock(c), meta.NewView(nil)
	peers.EXPECT().At(gomock.Any()).Return(node).AnyTimes()
	node.EXPECT().TakeSnapshot(gomock.Any(), gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes()
	documents.EXPECT().Fence(gomock.Any()).AnyTimes()
	clock.EXPECT().Now().DoAndReturn(func() time.Time { return w.now.Time() }).AnyTimes()
	maker := backup.NewMaker(backup.Config{
		View: view, Peers: peers, Format: noFile{}, Clock: clock, Timer: states.Clock{}, Documents: documents,
		Pins: backup.Pins{View: view, Stores: w, Replies: w},
	})
	backUpAfter := func(wait time.Duration, wantObjects int) {
		t.Helper()
		w.settle()
		w.wait(wait)
		view.Update(w.cluster)
		if err := maker.WriteBackup(t.Context(), io.Discard); err != nil {
			t.Fatal(err)
		}
		w.settle()
		if got := w.objectsOf(today - 10); len(got) != wantObjects {
			t.Fatalf("%v, want %d objects", got, wantObjects)
		}
	}
	backUpAfter(0, 3)
	restored := w.restored("second")
	must(w.remove("a", today-10, today))
	backUpAfter(89*day, 4)
	restored.checkVisible()
	backUpAfter(2*day, 2)
}
