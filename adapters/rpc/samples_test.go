package rpc_test

import (
	"context"
	"errors"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/rpc"
	"github.com/raftmetrics/raftmetrics/adapters/rpc/link"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// pointsOf lists the samples of a series, ignoring their division into columns, which may change in transit.
func pointsOf(s rawdata.Series) (times []int64, bits []uint64) {
	for _, c := range s.Columns {
		times = append(times, c.Times(0, c.Len(), nil)...)
		for _, v := range c.Values() {
			bits = append(bits, math.Float64bits(v))
		}
	}
	return times, bits
}

// TestSamplesAreStreamedInParts sends series that are longer than a part, and more series than a part holds.
func TestSamplesAreStreamedInParts(t *testing.T) {
	r := newRemote(t)
	seriesOf := func(key string, columns ...rawdata.Column) rawdata.Series {
		series, err := metric.ParseSeriesKey(key)
		if err != nil {
			t.Fatal(err)
		}
		return rawdata.Series{Series: series, Columns: columns}
	}
	long := make([]float64, 200_000)
	times := make([]int64, len(long))
	for i := range long {
		long[i], times[i] = float64(i)/100, int64(i*i)
	}
	short := []float64{math.Copysign(0, -1), 1e308}
	want := rawdata.Result{
		{
			seriesOf(`cpu{host="a"}`, rawdata.NewRegularColumn(-5, 10, long),
				rawdata.NewRegularColumn(1<<40, 0, short)),
			seriesOf(`cpu{host="b"}`, rawdata.NewColumn(times, long)),
		},
		nil,
		{seriesOf("mem", rawdata.NewRegularColumn(7, 0, short[:1]))},
	}
	for range 3000 {
		want[2] = append(want[2], seriesOf("mem", rawdata.NewRegularColumn(7, 0, short[:1])))
	}
	cpu := rawdata.Selector{
		Metric: testQuery(t).Metric(), Matchers: testQuery(t).Matchers(), Range: testQuery(t).Range(),
	}
	q, err := rawdata.NewQuery(cpu, cpu, cpu)
	if err != nil {
		t.Fatal(err)
	}
	read := consistency.Read{Shards: []shard.ID{3, 1}}
	r.EXPECT().Read(gomock.Any(), reads.InShards(read), gomock.AssignableToTypeOf(reads.Samples{})).DoAndReturn(
		func(_ context.Context, _ reads.Target, op reads.Op) (reads.Result, error) {
			got, _ := op.(reads.Samples)
			if len(got.Selectors()) != 3 || got.Selectors()[1].Metric != cpu.Metric ||
				got.Selectors()[1].Range != cpu.Range {
				t.Errorf("selectors=%+v, want three times %+v", got.Selectors(), cpu)
			}
			return want, nil
		})
	got, err := outbound.Read(t.Context(), r.peers(t).Client(r.id), reads.InShards(read), reads.Samples{Query: q})
	if err != nil || len(got) != len(want) {
		t.Fatalf("%d selectors, %v, want %d", len(got), err, len(want))
	}
	for i := range want {
		if len(got[i]) != len(want[i]) {
			t.Fatalf("selector %d has %d series, want %d", i, len(got[i]), len(want[i]))
		}
		for k := range want[i] {
			gotTimes, gotBits := pointsOf(got[i][k])
			wantTimes, wantBits := pointsOf(want[i][k])
			if got[i][k].Series.Key() != want[i][k].Series.Key() || !slices.Equal(gotTimes, wantTimes) ||
				!slices.Equal(gotBits, wantBits) {
				t.Errorf("selector %d: series %d %s differs", i, k, want[i][k].Series.Key())
			}
		}
	}
	r.EXPECT().
		Read(gomock.Any(), reads.InShards(read), gomock.AssignableToTypeOf(reads.Samples{})).
		Return(nil, rawdata.ErrTooMany)
	if _, err := outbound.Read(
		t.Context(),
		r.peers(t).Client(r.id),
		reads.InShards(read),
		reads.Samples{Query: q},
	); fault.From(err).
		Code() !=
		"too_many_samples" {
		t.Errorf("error=%v, want too_many_samples", err)
	}
	r.EXPECT().Read(gomock.Any(), reads.InShards(read), gomock.Any()).Return(want, nil)
	q = q.WithMemoryBudget(outbound.NewLimitedMemoryScope(outbound.NewMemoryScope(nil), 1000))
	_, err = outbound.Read(t.Context(), r.peers(t).Client(r.id), reads.InShards(read), reads.Samples{Query: q})
	if fault.KindOf(err) != fault.Unprocessable {
		t.Errorf("beyond the caller's memory: error=%v, want that of its budget", err)
	}
}

// TestSamplesWithoutTheirEndAreAnError has a response that stops after a whole part, which must not pass for a result.
func TestSamplesWithoutTheirEndAreAnError(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.Header.Get("Content-Type"))
		w.Write(make([]byte, 5)) // the envelope of an empty part
	}))
	server.Config.Protocols = &http.Protocols{}
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	defer server.Close()
	client := rpc.NewClient(newNode(t, "remote", 1).ID(), func(context.Context, link.Purpose) (net.Conn, error) {
		return net.Dial("tcp", server.Listener.Addr().String())
	})
	defer client.Close()
	q, err := rawdata.NewQuery(rawdata.Selector{Metric: testQuery(t).Metric(), Range: testQuery(t).Range()})
	if err != nil {
		t.Fatal(err)
	}
	target := reads.InShards(consistency.Read{Shards: []shard.ID{1}})
	got, err := outbound.Read(t.Context(), client, target, reads.Samples{Query: q})
	if !errors.Is(err, outbound.ErrUnreachable) {
		t.Errorf("result=%v, error=%v, want an unreachable node", got, err)
	}
}
