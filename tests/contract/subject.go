package contract

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// caseMax bounds the time of a case, so that a call that hangs is a failure.
const caseMax = 5 * time.Minute

// failer has the common methods of *testing.T and *rapid.T.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
	Errorf(format string, args ...any)
}

// subject is a node with a running store. Its methods fail the test on errors.
type subject struct {
	failer
	ctx   context.Context
	node  Node
	store outbound.Storage
}

// start returns a subject with shards 0 to shards-1 open; the test's end stops it.
func start(t env, o Options, shards int) *subject {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), caseMax)
	t.Cleanup(cancel)
	s := &subject{failer: t, ctx: ctx, node: t.factory(t.T, o)}
	s.begin(shards)
	t.Cleanup(func() {
		if s.store != nil {
			s.stop()
		}
	})
	return s
}

// begin starts the node's store and opens shards; it returns their states.
func (s *subject) begin(shards int) []outbound.AppliedState {
	s.Helper()
	store, err := s.node.Start()
	if err != nil {
		s.Fatalf("Start: %v", err)
	}
	s.store = store
	states := make([]outbound.AppliedState, shards)
	for i := range states {
		if states[i], err = store.Open(s.ctx, shard.ID(i)); err != nil {
			s.Fatalf("Open(%d): %v", i, err)
		}
	}
	return states
}

func (s *subject) stop() {
	s.Helper()
	s.store = nil
	if err := s.node.Stop(); err != nil {
		s.Fatalf("Stop: %v", err)
	}
}

func (s *subject) crash() {
	s.Helper()
	s.store = nil
	if err := s.node.Crash(); err != nil {
		s.Fatalf("Crash: %v", err)
	}
}

var errExpired = fault.New(fault.Unprocessable, "timestamp_expired", "")

func (s *subject) append(id shard.ID, samples ...sample) {
	s.Helper()
	s.write(id, operation{samples: samples}, false)
}

// rule returns the rule by which o appends its samples.
func (o operation) rule() write.Rule {
	switch {
	case o.events:
		return write.Rewrite
	case o.ties:
		return write.KeepTies
	case o.replace:
		return write.Overwrite
	}
	return write.Append
}

// write appends the samples of o. If rejected is set, the store must reject them as too old.
func (s *subject) write(id shard.ID, o operation, rejected bool) {
	s.Helper()
	c := columnsOf(o.samples)
	c.Rule, c.DropExpired = o.rule(), o.drop
	err := s.store.Append(s.ctx, id, c)
	if rejected && !errors.Is(err, errExpired) && !errors.Is(err, archive.ErrClosed) {
		s.Fatalf("Append(%d) of samples behind a cut-off: %v, want a rejection", id, err)
	}
	if !rejected && err != nil {
		s.Fatalf("Append(%d): %v", id, err)
	}
}

// delete runs a deletion. want says whether the metric must have existed.
func (s *subject) delete(id shard.ID, d outbound.Deletion, want bool) {
	s.Helper()
	existed, err := s.store.Delete(s.ctx, id, d)
	if err != nil || existed != want {
		s.Fatalf("Delete(%d, %v)=%v, %v, want %v", id, d, existed, err, want)
	}
}

func (s *subject) retain(id shard.ID, c metric.Cutoffs) {
	s.Helper()
	if err := s.store.Retain(s.ctx, id, c); err != nil {
		s.Fatalf("Retain(%d, %v): %v", id, c, err)
	}
}

// removeEmpty removes the series without samples, of which there must be want.
func (s *subject) removeEmpty(id shard.ID, want int) {
	s.Helper()
	if removed, err := s.store.RemoveEmptySeries(s.ctx, id); err != nil || removed != want {
		s.Fatalf("RemoveEmptySeries(%d)=%d, %v, want %d", id, removed, err, want)
	}
}

// checkSeries compares the numbers and the count of a shard's series with the reference.
func (s *subject) checkSeries(id shard.ID, c *content) {
	s.Helper()
	keys := slices.Sorted(maps.Keys(c.numbers))
	want := make([]uint32, len(keys))
	for i, key := range keys {
		if !c.ended[key] {
			want[i] = c.numbers[key]
		}
	}
	active := len(keys) - len(c.ended)
	got := make([]uint32, len(keys))
	s.store.NumberSeries(id, keys, got)
	if !slices.Equal(got, want) {
		s.Fatalf("shard %d: the series %q have the numbers %d, want %d", id, keys, got, want)
	}
	l, err := metric.NewListing(metric.ListingSpec{Kind: metric.RankMetrics})
	if err != nil {
		s.Fatalf("NewListing: %v", err)
	}
	ranked, err := s.store.ListSeries(s.ctx, []shard.ID{id}, l)
	total := 0
	for _, item := range ranked {
		total += metric.ParseRanked(item).Count
	}
	if err != nil || total != active {
		s.Fatalf("shard %d: the metrics %q have %d series together, %v, want %d", id, ranked, total, err, active)
	}
	if got, want := s.store.CountSeries(id), (outbound.SeriesCount{
		Stored: active, Empty: c.empty(), Ended: len(c.ended),
	}); got != want {
		s.Fatalf("CountSeries(%d)=%+v, want %+v", id, got, want)
	}
}

// merge runs compactions until none is left to do.
func (s *subject) merge(id shard.ID, all bool) {
	s.Helper()
	for more, steps := true, 0; more; steps++ {
		var err error
		if more, err = s.store.Compact(s.ctx, id, all); err != nil || steps == mergeStepsMax {
			s.Fatalf("Merge(%d): step %d: %v", id, steps, err)
		}
	}
}

// mergeStepsMax bounds the steps of a full compaction.
const mergeStepsMax = 10_000

// checkList compares a listing with the reference over samples.
func (s *subject) checkList(spec metric.ListingSpec, samples []sample, shards ...shard.ID) {
	s.Helper()
	l, err := metric.NewListing(spec)
	if err != nil {
		s.Fatalf("NewListing: %v", err)
	}
	got, err := s.store.ListSeries(s.ctx, shards, l)
	if want := list(l, samples); err != nil || !slices.Equal(got, want) {
		s.Fatalf("ListSeries(%v)=%q, %v, want %q", l, got, err, want)
	}
}

// digest pins a shard's content and computes its digest.
func (s *subject) digest(id shard.ID) outbound.ContentDigest {
	s.Helper()
	pinned, err := s.store.PinContent(id)
	if err != nil {
		s.Fatalf("PinContent(%d): %v", id, err)
	}
	digest, err := pinned(s.ctx)
	if err != nil {
		s.Fatalf("digest of shard %d: %v", id, err)
	}
	return digest
}

func equalDigest(a, b outbound.ContentDigest) bool {
	return bytes.Equal(a.Sum, b.Sum) && slices.Equal(a.Days, b.Days)
}

// checkContent compares the digest of a shard with that of samples.
func (s *subject) checkContent(id shard.ID, samples []sample) {
	s.Helper()
	if got, want := s.digest(id), digestByDay(samples); !equalDigest(got, want) {
		s.Fatalf("the digest by day of shard %d is %x of %v, want %x of %v", id, got.Sum, got.Days, want.Sum, want.Days)
	}
}

func (s *subject) cut(id shard.ID, index uint64) outbound.AppliedState {
	state := stateAt(index)
	s.store.Cut(id, state)
	return state
}

func (s *subject) flush(id shard.ID, want uint64) {
	s.Helper()
	got, err := s.store.Flush(s.ctx, id)
	if err != nil || got != want {
		s.Fatalf("Flush(%d)=%d, %v, want %d", id, got, err, want)
	}
}

func (s *subject) partials(q aggregate.Query, shards ...shard.ID) aggregate.Table {
	s.Helper()
	table, err := s.store.Partials(s.ctx, shards, q)
	if err != nil {
		s.Fatalf("Partials: %v", err)
	}
	return table
}

// check compares the result of spec over shards with the reference over samples.
func (s *subject) check(spec aggregate.QuerySpec, samples []sample, shards ...shard.ID) {
	s.Helper()
	q := s.query(spec)
	compare(s, q, s.partials(q, shards...), samples)
	if q.CanScatter() { // A store may prepare for a query that is repeated.
		compare(s, q, s.partials(q, shards...), samples)
	}
}

// checkLatest compares the newest sample of a metric with the reference over samples.
func (s *subject) checkLatest(name metric.Metric, matchers metric.Matchers, samples []sample, shards ...shard.ID) {
	s.Helper()
	got, ok, err := s.store.Latest(s.ctx, shards, reads.Latest{Metric: name, Matchers: matchers})
	if err != nil {
		s.Fatalf("Latest: %v", err)
	}
	want, wantOK := latestOf(samples, name, matchers)
	if ok != wantOK {
		s.Fatalf("Latest(%s)=%v, want %v", name, ok, wantOK)
	}
	if ok && (got.Series().Key() != want.series.Key() || int64(got.Timestamp()) != want.at ||
		got.Value() != want.value) {
		s.Fatalf("Latest(%s)=%s %d %v, want %s %d %v", name, got.Series().Key(), got.Timestamp(), got.Value(),
			want.series.Key(), want.at, want.value)
	}
}

func (s *subject) query(spec aggregate.QuerySpec) aggregate.Query {
	s.Helper()
	q, err := aggregate.NewQuery(spec)
	if err != nil {
		s.Fatalf("NewQuery: %v", err)
	}
	return q
}

// stateAt returns an applied state in which every part depends on index.
func stateAt(index uint64) outbound.AppliedState {
	return outbound.AppliedState{
		Index: index, Term: index/7 + 1, LogTime: time.Duration(index) * time.Second,
		Membership: []byte{1, byte(index)}, Machine: bytes.Repeat([]byte{byte(index), 0}, 100),
	}
}

func equalState(a, b outbound.AppliedState) bool {
	return a.Index == b.Index && a.Term == b.Term && a.LogTime == b.LogTime &&
		bytes.Equal(a.Membership, b.Membership) && bytes.Equal(a.Machine, b.Machine)
}
