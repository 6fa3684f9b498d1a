package senders_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/senders"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

const second = metric.Timestamp(1_000_000)

// world is three nodes with one document, whose clocks begin at second 9,000.
type world struct {
	t        *testing.T
	nodes    []*senders.Service
	ids      []cluster.NodeID
	uptime   time.Duration
	level    cluster.FormatLevel
	document outbound.Document
	changed  chan struct{}
	putError error
	race     func() // runs before the next Put
	down     bool   // the first node does not respond
	stored   []rawdata.Series
}

func (w *world) NodeIDs() []cluster.NodeID { return w.ids }
func (*world) Silent(cluster.NodeID) bool  { return false }
func (w *world) Now() time.Time            { return time.Unix(9000, 0).Add(w.uptime) }
func (w *world) Monotonic() time.Duration  { return w.uptime }

func (w *world) FormatLevel() cluster.FormatLevel { return w.level }

func (w *world) put(_ context.Context, d outbound.Document) (outbound.Document, error) {
	if race := w.race; race != nil {
		w.race = nil
		race()
	}
	if w.putError != nil {
		return d, w.putError
	}
	if d.Revision != w.document.Revision {
		return d, fault.New(fault.Conflict, "document_changed", "changed")
	}
	d.Revision++
	w.document = d
	close(w.changed)
	w.changed = make(chan struct{})
	return d, nil
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{t: t, level: cluster.SendersLevel, changed: make(chan struct{})}
	ctrl, anything := gomock.NewController(t), gomock.Any()
	documents := outboundmock.NewMockDocuments(ctrl)
	documents.EXPECT().Fence(anything).AnyTimes()
	documents.EXPECT().Put(anything, anything).AnyTimes().DoAndReturn(w.put)
	documents.EXPECT().Changed().AnyTimes().DoAndReturn(func() <-chan struct{} { return w.changed })
	documents.EXPECT().Get(anything, anything).AnyTimes().DoAndReturn(func(_, _ string) (outbound.Document, error) {
		return w.document, nil
	})
	queries := inboundmock.NewMockQueries(ctrl)
	queries.EXPECT().Samples(anything, anything).AnyTimes().DoAndReturn(
		func(context.Context, inbound.SamplesRequest) (rawdata.Result, func(), error) {
			return rawdata.Result{w.stored}, func() {}, nil
		})
	first := outboundmock.NewMockNode(ctrl)
	first.EXPECT().ObserveSenders(anything, anything).AnyTimes().DoAndReturn(
		func(_ context.Context, probes []sender.Probe) ([]sender.Verdict, error) {
			if w.down {
				return nil, outbound.ErrUnreachable
			}
			return w.nodes[0].Observe(probes), nil
		})
	peers := outboundmock.NewMockPeers(ctrl)
	for _, name := range []string{"a", "b", "c"} {
		id, err := cluster.NewNodeID(name)
		w.must(err)
		w.ids = append(w.ids, id)
		w.nodes = append(w.nodes, senders.New(senders.Config{
			Self: id, Members: w, Peers: peers, Documents: documents, Queries: queries, Clock: w,
		}))
	}
	peers.EXPECT().At(w.ids[0]).AnyTimes().Return(first)
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) series(key string) metric.Series {
	w.t.Helper()
	s, err := metric.ParseSeriesKey(key)
	w.must(err)
	return s
}

// probe returns a counter of a process that has no ID. Times are seconds.
func (w *world) probe(job string, start, at int64, total float64) []inbound.SenderProbe {
	series := w.series(fmt.Sprintf(`requests{job=%q}`, job))
	return []inbound.SenderProbe{{Key: sender.Key{Job: job}, Series: series, Probe: sender.Probe{
		Series:     series.KeyHash(),
		StartNanos: start * 1e9,
		At:         metric.Timestamp(at) * second,
		Value:      total,
		IsCounter:  true,
		IsProcess:  true,
	}}}
}

// collide has two old processes of a job export through the second and the third node.
func (w *world) collide(ctx context.Context, job string) (inbound.Comparison, error) {
	_, err := w.nodes[1].Compare(ctx, w.probe(job, 10, 8980, 500))
	w.must(err)
	return w.nodes[2].Compare(ctx, w.probe(job, 20, 8990, 100_000))
}

func (w *world) expectListed(jobs string) {
	w.t.Helper()
	entries, err := w.nodes[0].Separations(w.t.Context())
	var got []string
	for _, e := range entries {
		got = append(got, e.Job+e.Database)
	}
	if err != nil || strings.Join(got, " ") != jobs {
		w.t.Errorf("listed %v (%v), want %q", got, err, jobs)
	}
}

func restrictedTo(t *testing.T, job string) context.Context {
	t.Helper()
	part, err := metric.NewPart([]metric.Matcher{{Key: "job", Op: metric.MatchAnyOf, Values: []string{job}}})
	if err != nil {
		t.Fatal(err)
	}
	return inbound.WithPermission(t.Context(), inbound.Permission{Writes: part})
}

func TestSendersOfDifferentGatewaysAreListedAndRemoved(t *testing.T) {
	w := newWorld(t)
	if c, err := w.collide(unrestricted(t), "shop"); err != nil || len(c.Separated) != 1 {
		t.Fatalf("%+v, %v, want a separation", c, err)
	}
	key := sender.Key{Job: "shop"}
	const named = `job "shop", whose samples from 1970-01-01T00:00:20Z to 1970-01-01T02:29:50Z may be mixed`
	if got := w.nodes[0].Find(); !strings.Contains(got, named) || !strings.Contains(got, "service.instance.id") {
		t.Errorf("/health has %q", got)
	}
	w.uptime += 2 * time.Hour
	entries := w.nodes[1].EntriesOf(key)
	w.nodes[1].NoteApplied(t.Context(), entries)
	if entries[0].By != sender.ByStartTime || w.nodes[1].Find() == "" || w.nodes[0].Find() != "" {
		t.Errorf("only the node that applies the entry should name it: %q, %q", w.nodes[1].Find(), w.nodes[0].Find())
	}
	w.uptime += time.Hour
	if got := w.nodes[1].Find(); got != "" {
		t.Errorf("after the job has got IDs: %q", got)
	}

	w.must(w.nodes[2].RemoveSeparation(unrestricted(t), entries[0].ID()))
	_, err := w.nodes[2].Compare(unrestricted(t), w.probe("shop", 20, 9050, 100_060))
	w.must(err)
	w.expectListed("")
	if err := w.nodes[2].RemoveSeparation(unrestricted(t), entries[0].ID()); fault.KindOf(err) != fault.NotFound {
		t.Errorf("a second removal: %v", err)
	}
}

func TestOnlyPermittedWritesAreEvidence(t *testing.T) {
	w := newWorld(t)
	_, err := w.collide(restrictedTo(t, "mine"), "other")
	w.must(err)
	_, err = w.collide(restrictedTo(t, "mine"), "mine")
	w.must(err)
	w.takeTurns(restrictedTo(t, "mine"), `orders{job="other"}`)
	w.expectListed("mine")
}

func TestEntryHasTheSelectorOfItsTokenFromLevel9On(t *testing.T) {
	for level, want := range map[cluster.FormatLevel]string{
		8: `[job "mine" metric "orders" of database "staging"]`,
		9: `[job "mine" within {job="mine"} metric "orders" of database "staging" within {job="mine"}]`,
	} {
		w := newWorld(t)
		w.level = level
		_, err := w.collide(restrictedTo(t, "mine"), "mine")
		w.must(err)
		w.takeTurns(restrictedTo(t, "mine"), `orders{job="mine"}`)
		if entries, err := w.nodes[0].Separations(t.Context()); err != nil || fmt.Sprint(entries) != want {
			t.Errorf("level %d: %v (%v), want %s", level, entries, err, want)
		}
		batch := make([]metric.Observation, 2)
		for i, key := range []string{`orders{job="mine"}`, `orders{job="other"}`} {
			batch[i], err = metric.NewObservation(w.series(key), 1)
			w.must(err)
		}
		_, err = w.nodes[1].TagDatabase(unrestricted(t), "staging", batch)
		_, isOwnTagged := batch[0].Series().Tags().Get("db")
		_, isOtherTagged := batch[1].Series().Tags().Get("db")
		if err != nil || !isOwnTagged || isOtherTagged != (level == 8) {
			t.Errorf("level %d: another token writes %s and %s (%v)",
				level, batch[0].Series().Key(), batch[1].Series().Key(), err)
		}
	}
}

func TestRemovalLeavesARemnantWhileItIsApplied(t *testing.T) {
	w := newWorld(t)
	w.level = 8
	_, err := w.collide(unrestricted(t), "shop")
	w.must(err)
	w.takeTurns(unrestricted(t), "orders")
	job, database := sender.Entry{
		Key: sender.Key{Job: "shop"},
	}, sender.Entry{
		Key: sender.DatabaseKey("staging", "orders"),
	}
	w.must(w.nodes[0].RemoveSeparation(t.Context(), database.ID()))
	err = w.nodes[0].RemoveSeparation(t.Context(), job.ID())
	if err == nil || fault.From(err).Code() != "upgrade_needed" {
		t.Errorf("a removal at level 8: %v", err)
	}
	w.level = cluster.SendersLevel
	w.must(w.nodes[0].RemoveSeparation(t.Context(), job.ID()))
	w.expectListed("")

	revision := w.document.Revision
	for range 40 * 24 {
		w.nodes[1].NoteApplied(t.Context(), w.nodes[1].EntriesOf(job.Key))
		w.uptime += time.Hour
	}
	if left, puts := w.nodes[2].EntriesOf(job.Key), w.document.Revision-revision; len(left) != 1 || puts > 40 {
		t.Errorf("after 40 days of use: %v, with %d changes of the list", left, puts)
	}
	if got := w.nodes[1].Find(); got != "" {
		t.Errorf("/health has %q", got)
	}
	w.uptime += 32 * 24 * time.Hour
	w.takeTurns(unrestricted(t), "orders")
	if left := w.nodes[2].EntriesOf(job.Key); len(left) > 0 || strings.Contains(string(w.document.Content), "shop") {
		t.Errorf("after a month without use: %v, in %s", left, w.document.Content)
	}
}

func TestWriteFailsUntilItsSendersAreListed(t *testing.T) {
	w := newWorld(t)
	w.putError = errors.New("no leader")
	if _, err := w.collide(unrestricted(t), "shop"); fault.KindOf(err) != fault.Unavailable {
		t.Errorf("%v, want the advice to retry", err)
	}
	w.putError = cluster.ErrConfigObjectsFull
	if c, err := w.collide(unrestricted(t), "shop"); err != nil || len(c.Rejected) != 1 {
		t.Errorf("%+v, %v, want a write without the colliding sender", c, err)
	}
	w.putError = nil
	w.race = func() { w.takeTurns(unrestricted(t), "orders") } // on another node
	_, err := w.collide(unrestricted(t), "shop")
	w.must(err)
	w.expectListed("staging shop")
}

func TestFullListIsNamed(t *testing.T) {
	w := newWorld(t)
	var probes []inbound.SenderProbe
	for i := range sender.EntriesMax + 1 {
		probes = append(probes, w.probe(strconv.Itoa(i), 10, 8980, 1)[0], w.probe(strconv.Itoa(i), 20, 8990, 2)[0])
	}
	c, err := w.nodes[0].Compare(unrestricted(t), probes)
	if got := w.nodes[0].Find(); err != nil || len(c.Rejected) != 1 || !strings.Contains(got, "995 more") ||
		!strings.Contains(got, "full") {
		t.Errorf("%d are rejected (%v), and /health has %q", len(c.Rejected), err, got)
	}
	const want = `orders cpu{host="prod"} rejected cpu{host="staging"}`
	if got := strings.Join(w.takeTurns(unrestricted(t), "orders"), " "); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestStoredSamplesReplaceLostEvidence(t *testing.T) {
	w := newWorld(t)
	w.down = true
	series := w.series(`requests{job="shop"}`)
	column := rawdata.NewRegularColumn(int64(8900*second), int64(30*second), []float64{840, 900, 60})
	w.stored = []rawdata.Series{{Series: series, Columns: []rawdata.Column{column}}}
	_, err := w.nodes[1].Compare(unrestricted(t), w.probe("shop", 8900, 8990, 120))
	w.must(err)
	w.expectListed("")
	_, err = w.nodes[2].Compare(unrestricted(t), w.probe("shop", 10, 8990, 960))
	w.must(err)
	w.expectListed("shop")

	for job, want := range map[string]bool{"shop": true, "other": false} {
		have, err := w.nodes[0].HaveSamples(restrictedTo(t, job), []metric.Series{series}, metric.AllTime)
		if err != nil || have[series.Key()] != want {
			t.Errorf("the token of %s finds %v (%v), want %v", job, have, err, want)
		}
	}
}

// takeTurns has two databases write a series through the first node, beside one of their own. It returns the keys of
// the last writes.
func (w *world) takeTurns(ctx context.Context, key string) (keys []string) {
	for i := range 6 {
		database := []string{"prod", "staging"}[i%2]
		shared, errShared := metric.NewObservationAt(w.series(key), metric.Timestamp(i/2), float64(i))
		own, errOwn := metric.NewObservation(w.series(fmt.Sprintf("cpu{host=%q}", database)), float64(i))
		batch := []metric.Observation{shared, own}
		rejected, err := w.nodes[0].TagDatabase(ctx, database, batch)
		w.must(errors.Join(errShared, errOwn, err))
		written := []string{batch[0].Series().Key(), batch[1].Series().Key()}
		for _, i := range rejected {
			written[i] = "rejected"
		}
		keys = append(keys, written...)
	}
	return keys[len(keys)-4:]
}

func TestOnlyTheSharedMetricOfTheLaterDatabaseIsTagged(t *testing.T) {
	f := func(key, want string) {
		t.Helper()
		w := newWorld(t)
		want = key + ` cpu{host="prod"} ` + want + ` cpu{host="staging"}`
		for range 2 {
			if got := strings.Join(w.takeTurns(unrestricted(t), key), " "); got != want {
				t.Errorf("%s, want %s", got, want)
			}
		}
		if got := w.nodes[0].Find(); !strings.Contains(got, `metric "orders" of database "staging"`) {
			t.Errorf("/health has %q", got)
		}
	}
	f("orders", `orders{db="staging"}`)
	f(`orders{db="main"}`, `orders{db="main",influx_db="staging"}`)
}

// unrestricted returns the context of a caller who may read and write all series.
func unrestricted(t *testing.T) context.Context {
	t.Helper()
	return inbound.WithPermission(t.Context(), inbound.Permission{})
}
