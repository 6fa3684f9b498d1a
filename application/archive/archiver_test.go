package archive

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestAnyLife has two leaders archive while clients write, delete, reopen days and change the retention. Calls fail
// before and after their effect, commands come again late, and clocks are set back. Queries see each sample once.
func TestAnyLife(t *testing.T) {
	for _, seed := range testseed.Range(t, 4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &life{world: withHistory(t)}
				l.random = rand.New(rand.NewPCG(seed, 0))
				l.leaders = []*Archiver{NewArchiver(l.config()), NewArchiver(l.config())}
				l.intercept = l.disturb
				for range 150 {
					l.act()
					l.checkVisible()
					l.checkMonthsAreCurrent()
					l.checkOffered()
				}
				l.end()
			})
		})
	}
}

type life struct {
	*world
	leaders  []*Archiver // that are not in a pass
	inClient bool
}

func (l *life) disturb(string) error {
	switch l.random.IntN(60) {
	case 0, 1:
		return errInjected
	case 2:
		l.act()
	}
	return nil
}

func (l *life) act() {
	switch n := l.random.IntN(10); {
	case n < 4 && len(l.leaders) > 0:
		i := l.random.IntN(len(l.leaders))
		a := l.leaders[i]
		l.leaders = slices.Delete(l.leaders, i, i+1)
		_, _ = a.Pass(l.t.Context())
		l.leaders = append(l.leaders, a)
	case n == 4:
		l.cluster = l.cluster.Clone()
		_ = l.cluster.ChangeArchive(l.late[l.random.IntN(len(l.late))])
	case !l.inClient:
		l.inClient = true
		l.client()
		l.inClient = false
	}
}

func (l *life) client() {
	name, d := []string{"a", "b", "c"}[l.random.IntN(3)], archive.DayOf(l.now)
	host := metric.Tag{Key: "host", Value: strconv.Itoa(l.random.IntN(3))}
	switch l.random.IntN(15) {
	case 0:
		first := d - archive.Day(l.random.IntN(12))
		end, tags := first+1+archive.Day(l.random.IntN(4)), []metric.Tag{host}[:l.random.IntN(2)]
		for err := error(errInjected); fault.KindOf(err) == fault.Unavailable; {
			_, err = l.remove(name, first, end, tags...)
		}
	case 1:
		policy := []string{"0", "500h", "0,b=100h", "30d,c=1h"}[l.random.IntN(4)]
		for err := error(errInjected); err != nil; {
			err = l.retain(policy)
		}
	case 2:
		l.wait(-3 * day)
	case 3, 4, 5, 6:
		l.wait(time.Duration(l.random.IntN(80)) * time.Hour)
	case 7:
		_ = l.reopen(d - archive.Day(l.random.IntN(14)))
	case 8:
		_, _ = l.admin.Set(l.t.Context(), inbound.ArchiveRequest{Start: true})
	default:
		for range 8 {
			at := l.now - metric.Timestamp(l.random.Int64N((10 * day).Microseconds()))
			if at >= l.cutoffs.Of(must(metric.New(name))) {
				l.record(fmt.Sprintf("%s{host=%q}", name, host.Value), at)
			}
		}
	}
}

// checkOffered checks that a cluster which adopts the state gets exactly those samples of its versions that count.
func (l *life) checkOffered() {
	l.t.Helper()
	offered := l.state().Offered()
	hidden := offered.Hidden()
	for _, v := range offered.Versions {
		all, _, _ := l.samplesOf(url, v)
		for _, s := range all {
			if counts := slices.Contains(l.want, s); s.hiddenBy(hidden) == counts {
				l.t.Fatalf("%v of %s: hidden is %t, want %t, in %+v", s, v.Day, counts, !counts, l.state())
			}
		}
	}
}

// end checks that without faults everything due gets done, and that no object is left which nothing needs.
func (l *life) end() {
	l.t.Helper()
	l.intercept = nil
	if err := l.retain("0"); err != nil {
		l.t.Fatal(err)
	}
	for range 4 {
		l.wait(40 * day)
		l.settle()
	}
	s := must(meta.DecodeState(must(meta.EncodeState(l.cluster)))).Archive()
	l.checkMonths()
	objects, stored := 0, 0
	for _, v := range s.Versions {
		all, m, _ := l.samplesOf(url, v)
		objects, stored = objects+len(m.Objects)+1, stored+len(all)
	}
	if got := l.names(url + "/day="); len(got) != objects || stored != len(l.want) ||
		len(l.local)+len(s.Deletions)+len(s.Cutoffs) > 0 {
		l.t.Errorf("%d objects with %d samples, want %d with %d; local %v; %+v",
			len(got), stored, objects, len(l.want), l.local, s)
	}
}

func TestRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := withHistory(t)
		w.follower = true
		start, calls := time.Now(), 0
		w.intercept = func(string) error {
			if calls++; time.Since(start) < time.Hour {
				return errInjected
			}
			return nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Hour)
		defer cancel()
		if _, err := w.archiver.Pass(ctx); err != nil || calls > 0 {
			t.Fatalf("a follower made %d calls: %v", calls, err)
		}
		w.follower = false
		if err := w.archiver.Run(ctx); err != nil || len(w.failures) < 5 || len(w.failures) > 70 {
			t.Errorf("%v after %d failures in an hour, want a growing pause", err, len(w.failures))
		}
		w.wantDays(today-2, today-5)
	})
}

func TestProblemHasTheLatestCause(t *testing.T) {
	w := archived(t)
	for _, cause := range []string{"connection refused", "access denied"} {
		w.intercept = func(call string) error {
			if call == "list done" {
				return fault.New(fault.Unavailable, outbound.CodeObjectStore, cause)
			}
			return nil
		}
		wantCode(t, w.passes(), outbound.CodeObjectStore)
		if got := w.admin.FindFailing(); !strings.Contains(got, cause) {
			t.Errorf("problem %q, want %q", got, cause)
		}
	}
}

func TestPanicFailsOnlyItsTask(t *testing.T) {
	w := withHistory(t)
	w.intercept = func(call string) error {
		if call == "nodes" { // before a day is dropped
			panic("bug")
		}
		return nil
	}
	wantCode(t, w.passes(), "panic")
	if w.admin.FindFailing() == "" || len(w.objectsOf(today-3)) == 0 {
		t.Errorf("problem %q, objects %q; want both", w.admin.FindFailing(), w.objectsOf(today-3))
	}
	w.intercept = nil
	w.settle()
	w.wantDays(today-2, today-5)
}

func TestNewClusterWaitsForImport(t *testing.T) {
	for _, young := range []bool{true, false} {
		w := newWorld(t, "first")
		w.intercept = func(call string) error { t.Fatalf("%s without an archive", call); return nil }
		w.settle()
		w.intercept, w.young = nil, young
		w.archiver.Initial = archive.Settings{URL: url, After: 2 * day, KeepLocal: 2 * day}
		w.settle()
		for range 2 {
			if !w.record("a", (today-100).Start()) || w.admin.Known().StartsAt == 0 {
				t.Fatalf("history is rejected: %+v", w.state())
			}
			w.settle()
		}
		if young {
			w.set(inbound.ArchiveRequest{Start: true})
			w.settle()
		}
		w.wait(2 * day)
		w.settle()
		w.wantDays(today, today)
	}
}

func TestRemovedArchiveStaysRemoved(t *testing.T) {
	w := newWorld(t, "first")
	w.archiver.Initial = archive.Settings{URL: url, After: day, KeepLocal: day}
	w.settle()
	w.set(inbound.ArchiveRequest{Off: true})
	w.settle()
	wantCode(t, errOf(w.admin.Verify(t.Context(), archive.DayMin)), "no_archive")
	wantCode(t, errOf(w.adopt(inbound.ClusterSide)), "no_archive")
	wantCode(t, errOf(w.admin.Set(t.Context(), inbound.ArchiveRequest{URL: url, KeepLocal: day})), "invalid_argument")
	w.set(inbound.ArchiveRequest{URL: url})
	w.settle()
	if role := w.state().Role; role != archive.Writer {
		t.Errorf("the cluster is %s in its own archive", role)
	}
}

func TestDeletionCounts(t *testing.T) {
	w := archived(t)
	f := func(name string, first, end archive.Day, want inbound.DeleteReply, tags ...metric.Tag) {
		t.Helper()
		if got, err := w.remove(name, first, end, tags...); err != nil || got != want {
			t.Fatalf("%+v, %v; want %+v", got, err, want)
		}
		w.checkVisible()
	}
	f("a", today-7, today-1, inbound.DeleteReply{Samples: 6, Counted: true}, metric.Tag{Key: "host", Value: "1"})
	f("b", today-5, today, inbound.DeleteReply{Samples: 5, Counted: true})
	f("b", today-5, today, inbound.DeleteReply{Counted: true}) // It exists only in the archive.
	f("b", today-20, today, inbound.DeleteReply{Samples: 5, Counted: true})
	wantCode(t, errOf(w.remove("b", today-20, today)), "metric_not_found")
	w.fail("partials")
	f("a", today-20, today-8, inbound.DeleteReply{})
}

func TestTooManyDeletions(t *testing.T) {
	w := archived(t).restored("reader")
	tags := make([]metric.Tag, 40)
	for i := range tags {
		tags[i] = metric.Tag{Key: fmt.Sprint("k", i), Value: strings.Repeat("v", 1000)}
	}
	var err error
	for i := 0; err == nil && i < 100; i++ {
		_, err = w.remove("a", today-10, today, tags...)
	}
	wantCode(t, err, "archive_backlog")
	w.checkVisible()
	must(w.adopt(inbound.ClusterSide))
	w.settle()
	must(w.remove("a", today-10, today, tags...))
}

func TestExpiryRewritesADayOnce(t *testing.T) {
	w := archived(t)
	for range 48 {
		w.wait(time.Hour)
		if err := w.retain("10d,b=8d"); err != nil {
			t.Fatal(err)
		}
		w.settle()
	}
	if got := w.objectsOf(today - 7); len(got) != 4 || w.state().Versions[0].Day != today-8 {
		t.Errorf("%v, want one rewrite; days %v", got, w.state().Versions)
	}
}

func TestVerifyAndRepair(t *testing.T) {
	w := archived(t)
	dropped := w.objectsOf(today - 10)[1]
	saved := w.objects[dropped]
	must(w.remove("b", today-10, today))
	delete(w.objects, dropped)
	delete(w.objects, w.objectsOf(today - 3)[1])
	got := must(w.admin.Verify(t.Context(), archive.DayMin))
	if got.Days != 8 || len(got.Damaged) != 2 || !strings.Contains(dropped, strings.Fields(got.Damaged[0].Reason)[0]) {
		t.Fatalf("%+v", got)
	}
	w.wait(day)
	if err := w.passes(); err != nil || len(w.state().Damaged) != 1 || w.admin.FindDamaged() == "" {
		t.Fatalf("%v; damaged: %v, want the dropped day", err, w.state().Damaged)
	}
	w.wantDays(today-1, today-4) // The damaged day holds up no other.
	w.objects[dropped] = saved
	must(w.admin.Verify(t.Context(), today-10))
	w.settle()
	if s := w.state(); len(s.Damaged)+len(s.Deletions) > 0 {
		t.Errorf("%+v", s)
	}
}

func TestEveryLiveNodeReads(t *testing.T) {
	c := gomock.NewController(t)
	peers, good, bad := outboundmock.NewMockPeers(c), outboundmock.NewMockNode(c), outboundmock.NewMockNode(c)
	id := func(text string) cluster.NodeID { return must(cluster.NewNodeID(text)) }
	peers.EXPECT().At(id("good")).Return(good).Times(2)
	peers.EXPECT().At(id("bad")).Return(bad)
	good.EXPECT().Reports(gomock.Any()).Return(
		[]outbound.HeardReport{{Node: id("good")}, {Node: id("bad")}, {Node: id("dead"), Age: time.Hour}}, nil)
	good.EXPECT().ReadManifest(gomock.Any(), url, gomock.Any())
	bad.EXPECT().ReadManifest(gomock.Any(), url, gomock.Any()).Return(errors.New("not mounted"))
	err := LiveNodes{Self: id("good"), Peers: peers}.ReadManifest(t.Context(), url, archive.Version{})
	if !hasCode(err, "archive_not_shared") || !strings.Contains(err.Error(), "node bad") {
		t.Errorf("got %v, want an error that names the node", err)
	}
}
