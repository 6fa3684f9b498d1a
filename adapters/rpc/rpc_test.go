package rpc_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func TestProposeCarriesCommandAndOutcome(t *testing.T) {
	r := newRemote(t)
	command := bytes.Repeat([]byte("command"), 1<<20)
	r.EXPECT().Propose(gomock.Any(), shard.ID(7), command).DoAndReturn(
		func(ctx context.Context, _ shard.ID, _ []byte) ([]byte, error) {
			if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) > time.Minute {
				return nil, errors.New("the deadline did not travel")
			}
			return []byte("outcome"), nil
		})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	got, err := r.peers(t).Client(r.id).Propose(ctx, 7, command)
	if err != nil || string(got) != "outcome" {
		t.Fatalf("outcome=%q, %v", got, err)
	}
}

// proposeEach proposes the number of each shard to it, and returns the outcomes or the codes of errors.
func proposeEach(ctx context.Context, c *rpc.Client, shards int, each func()) []string {
	commands, got := make([]outbound.ShardCommand, shards), make([]string, shards)
	for i := range commands {
		commands[i] = outbound.ShardCommand{Shard: shard.ID(i), Command: []byte(strconv.Itoa(i))}
	}
	c.ProposeEach(ctx, commands, func(i int, outcome []byte, err error) {
		if err != nil {
			outcome = []byte(fault.From(err).Code())
		}
		got[i] += string(outcome)
		each()
	})
	return got
}

// TestCommandsOfAWriteStayTogether sends more commands than the server batches at once.
func TestCommandsOfAWriteStayTogether(t *testing.T) {
	r := newRemote(t)
	for _, count := range []int{64, 6} {
		r.EXPECT().ProposeEach(gomock.Any(), gomock.Len(count), gomock.Any()).Do(
			func(_ context.Context, commands []outbound.ShardCommand, onResult func(int, []byte, error)) {
				for i, c := range slices.Backward(commands) {
					if c.Shard == 3 {
						onResult(i, nil, outbound.ErrNotProposed)
					} else {
						onResult(i, c.Command, nil)
					}
				}
			})
	}
	for i, got := range proposeEach(t.Context(), r.peers(t).Client(r.id), 70, func() {}) {
		want := strconv.Itoa(i)
		if i == 3 {
			want = "no_leader"
		}
		if got != want {
			t.Errorf("shard %d: %q, want %q", i, got, want)
		}
	}
}

// TestStuckShardDoesNotHideOtherOutcomes cancels after the outcome of one shard has arrived.
func TestStuckShardDoesNotHideOtherOutcomes(t *testing.T) {
	r := newRemote(t)
	ended := make(chan error, 1)
	r.EXPECT().ProposeEach(gomock.Any(), gomock.Len(2), gomock.Any()).Do(
		func(ctx context.Context, commands []outbound.ShardCommand, onResult func(int, []byte, error)) {
			onResult(1, commands[1].Command, nil)
			<-ctx.Done()
			ended <- ctx.Err()
			onResult(0, nil, outbound.ErrAmbiguous)
		})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if got := proposeEach(ctx, r.peers(t).Client(r.id), 2, cancel); !slices.Equal(got,
		[]string{"outcome_unknown", "1"}) {
		t.Errorf("results %q, want an unknown outcome and 1", got)
	}
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("the other node ended with %v, want that it was canceled", err)
	}
}

// proposals returns the two ways to propose to r, each with its mock expectation.
func (r *remote) proposals() map[string]struct {
	propose func(context.Context, *rpc.Peers) ([]byte, error)
	respond func(func(context.Context) ([]byte, error))
} {
	type way = struct {
		propose func(context.Context, *rpc.Peers) ([]byte, error)
		respond func(func(context.Context) ([]byte, error))
	}
	return map[string]way{
		"shard": {
			func(ctx context.Context, p *rpc.Peers) ([]byte, error) {
				return p.Client(r.id).Propose(ctx, 1, []byte("x"))
			},
			func(respond func(context.Context) ([]byte, error)) {
				r.EXPECT().Propose(gomock.Any(), shard.ID(1), []byte("x")).DoAndReturn(
					func(ctx context.Context, _ shard.ID, _ []byte) ([]byte, error) { return respond(ctx) })
			},
		},
		"meta": {
			func(ctx context.Context, p *rpc.Peers) ([]byte, error) {
				return p.Client(r.id).ProposeMeta(ctx, []byte("x"))
			},
			func(respond func(context.Context) ([]byte, error)) {
				r.EXPECT().ProposeMeta(gomock.Any(), []byte("x")).DoAndReturn(
					func(ctx context.Context, _ []byte) ([]byte, error) { return respond(ctx) })
			},
		},
	}
}

func TestProposeErrors(t *testing.T) {
	rejected := fault.New(fault.Exhausted, "proposals_waiting", "too many; try again").WithRetryAfter(time.Second).
		WithDetail("limit", 4096)
	for _, c := range []struct {
		name                   string
		err                    error
		notProposed, ambiguous bool
		code                   string
	}{
		{"not proposed", fmt.Errorf("wrapped: %w", outbound.ErrNotProposed), true, false, "no_leader"},
		{"ambiguous", fmt.Errorf("wrapped: %w", outbound.ErrAmbiguous), false, true, "outcome_unknown"},
		{"rejected", rejected, false, false, "proposals_waiting"},
		{"defect", errors.New("something broke"), false, true, "outcome_unknown"},
		{"broken replica", fault.New(fault.Corrupt, "bad_file", "damaged"), false, true, "outcome_unknown"},
		{"other code, same sentinel", fault.New(fault.Unavailable, "busy", "later").
			WithCause(outbound.ErrNotProposed), true, false, "busy"},
	} {
		r := newRemote(t)
		p := r.peers(t)
		for name, way := range r.proposals() {
			way.respond(func(context.Context) ([]byte, error) { return nil, c.err })
			_, err := way.propose(t.Context(), p)
			if got := errors.Is(err, outbound.ErrNotProposed); got != c.notProposed {
				t.Errorf("%s, %s: not proposed=%v, want %v: %v", name, c.name, got, c.notProposed, err)
			}
			if got := errors.Is(err, outbound.ErrAmbiguous); got != c.ambiguous {
				t.Errorf("%s, %s: ambiguous=%v, want %v: %v", name, c.name, got, c.ambiguous, err)
			}
			if got := fault.From(err).Code(); got != c.code {
				t.Errorf("%s, %s: code=%q, want %q", name, c.name, got, c.code)
			}
		}
	}
}

func TestProposeToUnreachableNodeIsNotProposed(t *testing.T) {
	r := newRemote(t)
	p := r.peers(t)
	r.stop()
	for range 3 { // the second and third fail fast, without dialing
		for name, way := range r.proposals() {
			if _, err := way.propose(t.Context(), p); !errors.Is(err, outbound.ErrNotProposed) ||
				errors.Is(err, outbound.ErrAmbiguous) {
				t.Errorf("%s: err=%v, want not proposed", name, err)
			}
		}
	}
	if _, err := p.Client(newNode(t, "unknown", 1).ID()).Propose(t.Context(), 1, nil); !errors.Is(err,
		outbound.ErrNotProposed) {
		t.Errorf("err=%v, want not proposed", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := p.Client(r.id).Propose(ended, 1, nil); !errors.Is(err, outbound.ErrNotProposed) {
		t.Errorf("err=%v, want not proposed", err)
	}
}

func TestProposeCutOffIsAmbiguous(t *testing.T) {
	for _, how := range []string{"killed", "deadline"} {
		for _, name := range []string{"shard", "meta"} {
			t.Run(how+" "+name, func(t *testing.T) {
				r := newRemote(t)
				way := r.proposals()[name]
				arrived := make(chan struct{})
				way.respond(func(ctx context.Context) ([]byte, error) {
					close(arrived)
					<-ctx.Done()
					return nil, ctx.Err()
				})
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				var work sync.WaitGroup
				defer work.Wait()
				work.Go(func() {
					<-arrived
					if how == "killed" {
						r.stop()
					} else {
						cancel()
					}
				})
				_, err := way.propose(ctx, r.peers(t))
				if !errors.Is(err, outbound.ErrAmbiguous) || errors.Is(err, outbound.ErrNotProposed) {
					t.Errorf("err=%v, want ambiguous", err)
				}
			})
		}
	}
}

func TestClientReconnects(t *testing.T) {
	r := newRemote(t)
	r.EXPECT().Propose(gomock.Any(), gomock.Any(), gomock.Any()).Return([]byte("ok"), nil).AnyTimes()
	p := r.peers(t)
	for range 3 {
		if _, err := p.Client(r.id).Propose(t.Context(), 1, nil); err != nil {
			t.Fatal(err)
		}
		r.stop()
		r.start(t)
		// The first call after the restart may still use the broken connection.
		_, err := p.Client(r.id).Propose(t.Context(), 1, nil)
		if err != nil && !errors.Is(err, outbound.ErrAmbiguous) && !errors.Is(err, outbound.ErrNotProposed) {
			t.Fatal(err)
		}
	}
}

func TestManyCallsShareOneConnection(t *testing.T) {
	r := newRemote(t)
	r.EXPECT().Propose(gomock.Any(), gomock.Any(), gomock.Any()).DoAndReturn(
		func(_ context.Context, id shard.ID, _ []byte) ([]byte, error) { return []byte(id.String()), nil }).AnyTimes()
	p := r.peers(t)
	var work sync.WaitGroup
	for i := range 2 * rpc.CallsMax {
		work.Go(func() {
			for range 5 {
				got, err := p.Client(r.id).Propose(t.Context(), shard.ID(i), nil)
				if err != nil || string(got) != strconv.Itoa(i) {
					t.Errorf("outcome=%q, %v; want %d", got, err, i)
				}
			}
		})
	}
	work.Wait()
}

func testQuery(tb testing.TB, groupBy ...string) aggregate.Query {
	tb.Helper()
	name, err := metric.New("cpu")
	if err != nil {
		tb.Fatal(err)
	}
	window, err := calendar.ParseWindow("1h")
	if err != nil {
		tb.Fatal(err)
	}
	matchers, err := metric.NewMatchers([]metric.Tag{{Key: "zone", Value: "ö"}})
	if err != nil {
		tb.Fatal(err)
	}
	q, err := aggregate.NewQuery(aggregate.QuerySpec{
		Metric: name, Matchers: matchers, Window: window, GroupBy: groupBy,
	})
	if err != nil {
		tb.Fatal(err)
	}
	return q
}

func TestPartials(t *testing.T) {
	r := newRemote(t)
	q := testQuery(t, "host")
	b := aggregate.NewBuilder(q)
	b.MarkKnown()
	for _, host := range []string{"", "a", "b"} {
		g, err := b.Group([]string{host})
		if err != nil {
			t.Fatal(err)
		}
		for i, v := range []float64{0.1, math.Copysign(0, -1), 1e308, 1e308} {
			if err := g.Add(metric.Timestamp(i*3_600_000_000-7_200_000_000), v); err != nil {
				t.Fatal(err)
			}
		}
	}
	want := b.Table()
	fresh, err := consistency.FreshWithin(5 * time.Second)
	if err != nil {
		t.Fatal(err)
	}
	p := r.peers(t)
	for _, requirement := range []consistency.Requirement{{}, consistency.Of(consistency.None), fresh} {
		read := consistency.Read{Shards: []shard.ID{3, 1}, Requirement: requirement}
		r.EXPECT().Read(gomock.Any(), reads.InShards(read), gomock.AssignableToTypeOf(reads.Partials{})).DoAndReturn(
			func(_ context.Context, _ reads.Target, op reads.Op) (reads.Result, error) {
				got, _ := op.(reads.Partials)
				if got.Metric() != q.Metric() || got.Range() != q.Range() ||
					got.Window().Width() != q.Window().Width() ||
					!cmp.Equal(got.GroupBy(), q.GroupBy()) || !cmp.Equal(got.Matchers().List(), q.Matchers().List()) {
					t.Errorf("query=%+v, want %+v", got, q)
				}
				return want, nil
			})
		got, err := outbound.Read(t.Context(), p.Client(r.id), reads.InShards(read), reads.Partials{Query: q})
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(aggregate.Partial{})); diff != "" {
			t.Errorf("table (-want +got):\n%s", diff)
		}
	}
}

func TestReadErrors(t *testing.T) {
	r := newRemote(t)
	p := r.peers(t)
	read := consistency.Read{Shards: []shard.ID{3}}
	failed := fault.New(fault.Unavailable, "no_leader", "shards 3 have no leader").WithDetail("shards", []uint32{3}).
		WithDetail("limit", 12).WithDetail("why", "x").WithRetryAfter(time.Second)
	r.EXPECT().Read(gomock.Any(), gomock.Any(), gomock.AssignableToTypeOf(reads.Partials{})).
		Return(aggregate.Table{}, fmt.Errorf("read: %w", failed))
	_, err := outbound.Read(t.Context(), p.Client(r.id), reads.InShards(read), reads.Partials{Query: testQuery(t)})
	f := fault.From(err)
	if f.Kind() != fault.Unavailable || f.Code() != "no_leader" || f.Message() != failed.Message() ||
		f.RetryAfter() != time.Second {
		t.Errorf("fault=%v", f)
	}
	want := []fault.Detail{
		{Name: "shards", Value: json.RawMessage("[3]")}, {Name: "limit", Value: 12}, {Name: "why", Value: "x"},
	}
	if diff := cmp.Diff(want, f.Details()); diff != "" {
		t.Errorf("details (-want +got):\n%s", diff)
	}
	// Query limit errors keep their identity.
	r.EXPECT().Read(gomock.Any(), gomock.Any(), gomock.AssignableToTypeOf(reads.Partials{})).
		Return(aggregate.Table{}, aggregate.ErrTooManyCells.WithDetail("limit", 1))
	if _, err = outbound.Read(
		t.Context(),
		p.Client(r.id),
		reads.InShards(read),
		reads.Partials{Query: testQuery(t)},
	); !errors.Is(
		err,
		aggregate.ErrTooManyCells,
	) {
		t.Errorf("err=%v, want too many groups", err)
	}
	// A request without shards is rejected before it reaches the querier.
	if _, err = outbound.Read(
		t.Context(),
		p.Client(r.id),
		reads.InShards(consistency.Read{}),
		reads.Partials{Query: testQuery(t)},
	); fault.KindOf(
		err,
	) != fault.Invalid {
		t.Errorf("err=%v, want invalid", err)
	}
	r.EXPECT().Read(gomock.Any(), gomock.Any(), gomock.AssignableToTypeOf(reads.Latest{})).DoAndReturn(
		func(ctx context.Context, _ reads.Target, _ reads.Op) (reads.Result, error) {
			<-ctx.Done()
			return reads.Newest{}, ctx.Err()
		})
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err = outbound.Read(
		ctx,
		p.Client(r.id),
		reads.InShards(read),
		reads.Latest{Metric: testQuery(t).Metric()},
	); fault.KindOf(err) != fault.Timeout ||
		!errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("err=%v, want a timeout whose cause is the deadline", err)
	}
	r.stop()
	if _, err = outbound.Read(
		t.Context(),
		p.Client(r.id),
		reads.InShards(read),
		reads.Partials{Query: testQuery(t)},
	); fault.KindOf(
		err,
	) != fault.Unavailable {
		t.Errorf("err=%v, want unavailable", err)
	}
}

func TestPanicFailsOnlyOneCall(t *testing.T) {
	r := newRemote(t)
	p := r.peers(t)
	r.EXPECT().Read(gomock.Any(), gomock.Any(), gomock.AssignableToTypeOf(reads.Partials{})).DoAndReturn(
		func(context.Context, reads.Target, reads.Op) (reads.Result, error) { panic("a bug") })
	if _, err := outbound.Read(
		t.Context(),
		p.Client(r.id),
		reads.InShards(consistency.Read{Shards: []shard.ID{1}}),
		reads.Partials{Query: testQuery(t)},
	); fault.KindOf(
		err,
	) != fault.Internal {
		t.Errorf("err=%v, want internal", err)
	}
}

func TestLatest(t *testing.T) {
	r := newRemote(t)
	p := r.peers(t)
	q := testQuery(t)
	series, err := metric.ParseSeriesKey(`cpu{host="a"}`)
	if err != nil {
		t.Fatal(err)
	}
	want, err := metric.NewSample(series, -5, 75.5)
	if err != nil {
		t.Fatal(err)
	}
	read := consistency.Read{Shards: []shard.ID{1}, Requirement: consistency.Of(consistency.None)}
	r.EXPECT().
		Read(gomock.Any(), reads.InShards(read), reads.Latest{Metric: q.Metric(), Matchers: q.Matchers()}).
		Return(reads.Newest{Sample: want, Found: true}, nil)
	newest, err := outbound.Read(
		t.Context(),
		p.Client(r.id),
		reads.InShards(read),
		reads.Latest{Metric: q.Metric(), Matchers: q.Matchers()},
	)
	got := newest.Sample
	if err != nil || !newest.Found || got.Series().Key() != series.Key() || got.Timestamp() != -5 ||
		got.Value() != 75.5 {
		t.Errorf("sample=%v %v, %v", got, newest.Found, err)
	}
	r.EXPECT().
		Read(gomock.Any(), reads.InShards(read), reads.Latest{Metric: q.Metric(), Matchers: q.Matchers()}).
		Return(reads.Newest{}, nil)
	if newest, err = outbound.Read(
		t.Context(),
		p.Client(r.id),
		reads.InShards(read),
		reads.Latest{Metric: q.Metric(), Matchers: q.Matchers()},
	); err != nil ||
		newest.Found {
		t.Errorf("found=%v, %v", newest.Found, err)
	}
}

// instantProposer responds immediately.
type instantProposer struct{ outbound.BatchProposer }

func (instantProposer) Propose(context.Context, shard.ID, []byte) ([]byte, error) {
	return []byte("outcome"), nil
}

func BenchmarkProposal(b *testing.B) {
	for _, callers := range []int{1, 64} {
		b.Run("callers="+strconv.Itoa(callers), func(b *testing.B) {
			r := newRemote(b)
			r.stop()
			r.plain = instantProposer{}
			r.start(b)
			p := r.peers(b)
			command := make([]byte, 100)
			if _, err := p.Client(r.id).Propose(b.Context(), 1, command); err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			b.SetParallelism(max(1, callers/2)) // multiplied by GOMAXPROCS
			if callers == 1 {
				for b.Loop() {
					if _, err := p.Client(r.id).Propose(b.Context(), 1, command); err != nil {
						b.Fatal(err)
					}
				}
				return
			}
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if _, err := p.Client(r.id).Propose(b.Context(), 1, command); err != nil {
						b.Error(err)
					}
				}
			})
		})
	}
}
