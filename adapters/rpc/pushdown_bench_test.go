package rpc_test

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/reads"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// countingConn counts the bytes written.
type countingConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countingConn) Write(b []byte) (int, error) {
	c.bytes.Add(int64(len(b)))
	return c.Conn.Write(b)
}

// relay proxies connections to r and counts the bytes that r sends.
func (r *remote) relay(b *testing.B) *atomic.Int64 {
	b.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	far := r.address
	r.address = l.Addr().String()
	sent := &atomic.Int64{}
	var work sync.WaitGroup
	work.Go(func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			to, err := net.Dial("tcp", far)
			if err != nil {
				_ = near.Close()
				continue
			}
			work.Go(func() { _, _ = io.Copy(to, near); _ = to.Close() })
			work.Go(func() { _, _ = io.Copy(countingConn{near, sent}, to); _ = near.Close() })
		}
	})
	b.Cleanup(func() {
		_ = l.Close()
		r.stop()
		work.Wait()
	})
	return sent
}

// BenchmarkPushdownDay has a node serve sum by (dc) (rate(m[5m])) over a day for 100 series with a sample every 10 s,
// with and without pushdown, and reports the bytes that it sends.
func BenchmarkPushdownDay(b *testing.B) {
	const day = 8640
	found := make([]rawdata.Series, 100)
	random := rand.New(rand.NewPCG(1, 1))
	for i := range found {
		series, err := metric.ParseSeriesKey(fmt.Sprintf(`m{dc="%d",host="%d"}`, i%4, i))
		if err != nil {
			b.Fatal(err)
		}
		values := make([]float64, day)
		for k := range values {
			values[k] = values[max(0, k-1)] + math.Round(random.Float64()*1e4)/100
		}
		found[i] = rawdata.Series{Series: series, Columns: []rawdata.Column{rawdata.NewRegularColumn(0, 10e6, values)}}
	}
	for _, step := range []time.Duration{time.Minute, 5 * time.Minute} {
		q, err := rangefunc.NewQuery(step.Milliseconds(), int(24*time.Hour/step), rangefunc.Part{
			Metric: found[0].Series.Name(), Function: rangefunc.Rate, Range: 5 * time.Minute,
			Aggregation: rangefunc.Sum, Tags: []string{"dc"},
		})
		if err != nil {
			b.Fatal(err)
		}
		for _, groups := range []bool{true, false} {
			b.Run(fmt.Sprintf("step=%v/groups=%v", step, groups), func(b *testing.B) {
				r := newRemote(b)
				sent := r.relay(b)
				r.EXPECT().Read(gomock.Any(), gomock.Any(), gomock.AssignableToTypeOf(reads.Samples{})).AnyTimes().
					Return(rawdata.Result{found}, nil)
				r.EXPECT().
					Read(gomock.Any(), gomock.Any(), gomock.AssignableToTypeOf(reads.Pushdown{})).
					AnyTimes().
					DoAndReturn(
						func(ctx context.Context, _ reads.Target, op reads.Op) (reads.Result, error) {
							q, _ := op.(reads.Pushdown)
							return rangefunc.Compute(q.Query, rawdata.Result{found}, ctx.Err)
						})
				peers := r.peers(b)
				for b.Loop() {
					var err error
					if groups {
						_, err = outbound.Read(b.Context(), peers.Client(r.id), pushdownRead, reads.Pushdown{Query: q})
					} else {
						_, err = outbound.Read(
							b.Context(),
							peers.Client(r.id),
							pushdownRead,
							reads.Samples{Query: q.Samples()},
						)
					}
					if err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(sent.Load())/float64(b.N), "B-sent/op")
			})
		}
	}
}
