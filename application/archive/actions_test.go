package archive

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/application/deletion"
	"github.com/raftmetrics/raftmetrics/application/query"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// withHistory returns a cluster with the metrics a and b on each of the ten days before today. Its archive closes days
// after 2 days and drops them after 5; no pass has run yet.
func withHistory(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, "first")
	for d := today - 10; d < today; d++ {
		w.record(`a{host="1"}`, d.Start())
		w.record(`a{host="2"}`, (d+1).Start()-1)
		w.record("b", d.Start()+5)
	}
	w.set(inbound.ArchiveRequest{URL: url, After: 2 * day, KeepLocal: 5 * day})
	return w
}

// archived is withHistory after the archiver has done what is due.
func archived(t *testing.T) *world {
	t.Helper()
	w := withHistory(t)
	w.settle()
	return w
}

// restored returns another cluster with this one's samples, state and store.
func (w *world) restored(id string) *world {
	w.t.Helper()
	r := newWorld(w.t, id)
	r.objects, r.now = w.objects, w.now
	r.local, r.want = append(r.local, w.local...), append(r.want, w.want...)
	if err := r.cluster.InheritArchive(w.state()); err != nil {
		w.t.Fatal(err)
	}
	return r
}

func (w *world) set(req inbound.ArchiveRequest) { must(w.admin.Set(w.t.Context(), req)) }

func (w *world) adopt(keep inbound.ArchiveSide) (inbound.ArchiveOutcome, error) {
	return w.admin.Adopt(w.t.Context(), inbound.ArchiveCommand{Keep: keep})
}

func (w *world) reopen(first archive.Day) error {
	return errOf(w.admin.Reopen(w.t.Context(), inbound.ArchiveCommand{Days: archive.Days{First: first}}))
}

// lose expects no samples from first until before end.
func (w *world) lose(first, end archive.Day) {
	w.want = slices.DeleteFunc(w.want, func(s sample) bool { return s.At >= first.Start() && s.At < end.Start() })
}

// record writes a sample, and reports whether its shard accepted it.
func (w *world) record(key string, at metric.Timestamp) bool {
	s := sample{key, at, float64(w.random.Uint32())}
	if at < w.bounds[w.shardOf(s)].Of(s.name()).Closed {
		return false
	}
	w.local, w.want = append(w.local, s), append(w.want, s)
	return true
}

// published is a store that has recorded every deletion.
type published struct{}

func (published) AwaitPublished(context.Context, calendar.TimeRange) bool { return true }

// remove deletes a metric in the days from first until before end, without waiting for the store.
func (w *world) remove(name string, first, end archive.Day, tags ...metric.Tag) (inbound.DeleteReply, error) {
	return w.removeAwaiting(published{}, outbound.Deletion{
		Metric: must(metric.New(name)), Matchers: must(metric.NewMatchers(tags)),
		Range: must(calendar.NewTimeRange(new(first.Start()), new(end.Start()-1))),
	})
}

func (w *world) removeAwaiting(store deletion.Archive, d outbound.Deletion) (inbound.DeleteReply, error) {
	deletions := deletion.New(deletion.Config{
		Shards: w, Cluster: w, Archive: store,
		Queries: query.New(w.cluster.Blueprint().Shards, w, query.NewResultMemory(1<<30, nil)),
	})
	reply, err := deletions.Delete(w.t.Context(),
		inbound.SeriesDeletion{Selectors: []metric.Selector{{Metric: d.Metric, Matchers: d.Matchers}}, Range: d.Range})
	if err == nil || fault.KindOf(err) == fault.NotFound {
		w.want = without(w.want, hiddenBy(d))
	}
	return reply, err
}

// retain sets a policy, and applies it as of now.
func (w *world) retain(policy string) error {
	w.cluster = w.cluster.Clone()
	if err := w.cluster.SetRetention(must(metric.ParseRetentionPolicy("retention", policy))); err != nil {
		return err
	}
	cutoffs := w.cluster.Retention().Cutoffs(w.now)
	w.want = without(w.want, expiredBy(cutoffs))
	return Retainer{Next: w, Cluster: w}.Retain(w.t.Context(), 0, cutoffs)
}

func (w *world) wait(d time.Duration) { w.now += metric.Timestamp(d.Microseconds()) }

// passes runs enough passes to do all that can be done, and returns the error of the last.
func (w *world) passes() (err error) {
	for range 6 {
		_, err = w.archiver.Pass(w.t.Context())
	}
	return err
}

// settle runs passes that have to succeed in the end, and to leave queries what they should see.
func (w *world) settle() {
	w.t.Helper()
	if err := w.passes(); err != nil {
		w.t.Fatal(err)
	}
	w.checkVisible()
}

// on runs act at the first call whose name has a prefix and a suffix.
func (w *world) on(prefix, suffix string, act func()) {
	w.intercept = func(call string) error {
		if strings.HasPrefix(call, prefix) && strings.HasSuffix(call, suffix) {
			w.intercept = nil
			act()
		}
		return nil
	}
}

// fail lets all calls with a prefix fail.
func (w *world) fail(prefix string) {
	w.intercept = func(call string) error {
		if strings.HasPrefix(call, prefix) {
			return errInjected
		}
		return nil
	}
}

func (w *world) objectsOf(d archive.Day) []string { return w.names(url + "/day=" + d.String()) }

func (w *world) wantDays(written, dropped archive.Day) {
	w.t.Helper()
	if s := w.state(); s.Written != written || s.Dropped != dropped {
		w.t.Fatalf("written before %s, dropped before %s; want %s and %s", s.Written, s.Dropped, written, dropped)
	}
}

func wantCode(t *testing.T, err error, code string) {
	t.Helper()
	if !hasCode(err, code) {
		t.Fatalf("got %v, want the code %s", err, code)
	}
}

func errOf[T any](_ T, err error) error { return err }
