package intake_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/ingest/intake"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

func TestSamplesFarAheadAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		next := inboundmock.NewMockRecorder(gomock.NewController(t))
		n := &node{}
		recorder := n.filter(next, intake.Ahead(24*time.Hour, n, clockAt{}))
		now := n.Times().Cluster
		ahead := func(d time.Duration) metric.Observation {
			return observation(t, "cpu", new(now+metric.Timestamp(d.Microseconds())))
		}
		takes := func(observations ...metric.Observation) {
			t.Helper()
			next.EXPECT().Record(gomock.Any(), gomock.Any()).Return(inbound.RecordReply{Stored: len(observations)}, nil)
			if _, err := recorder.Record(t.Context(), inbound.RecordRequest{Observations: observations}); err != nil {
				t.Fatalf("Record: %v", err)
			}
		}
		takes(ahead(24*time.Hour), ahead(-1e6*time.Hour), observation(t, "cpu", nil))
		batch := []metric.Observation{
			observation(t, "cpu", nil), ahead(24*time.Hour + time.Microsecond), ahead(48 * time.Hour),
		}
		_, err := recorder.Record(t.Context(), inbound.RecordRequest{Observations: batch})
		const want = "2 of 3 samples are more than 24h0m0s ahead of the cluster's clock, " +
			"which shows 2000-01-01T00:00:00Z " +
			"(sample 1 of cpu at 2000-01-02T00:00:00.000001Z); check the sender's clock and the unit of its timestamps" +
			", or allow them with the option FUTURE_MAX"
		if f := fault.From(err); f.Kind() != fault.Unprocessable || f.Code() != "timestamp_in_future" ||
			f.Message() != want {
			t.Errorf("%s %q, want %q", f.Code(), f.Message(), want)
		}
		n.unset = true
		_, err = recorder.Record(t.Context(),
			inbound.RecordRequest{Observations: batch, Rejections: &inbound.Rejections{}})
		if f := fault.From(err); f.Kind() != fault.Unavailable || f.Code() != "clock_unset" {
			t.Errorf("with clocks that may not be set: %v", err)
		}
		takes(ahead(0))
	})
}

func TestDefaultLimitIsNamedInYears(t *testing.T) {
	now := metric.Timestamp(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro())
	in2036 := metric.Timestamp(time.Date(2036, 2, 7, 0, 0, 0, 0, time.UTC).UnixMicro())
	rule := intake.Ahead(intake.AheadDefault, &node{}, clockAt{})(outbound.Times{Cluster: now})
	write := []metric.Observation{observation(t, "cpu", &in2036)}
	err := rule.Why(intake.Rejected{Observations: write, Indexes: []int{0}})
	const want = "1 of 1 samples are more than five years ahead"
	if message := fault.From(err).Message(); !strings.HasPrefix(message, want) {
		t.Errorf("%q, want it to begin with %q", message, want)
	}
}

// clockAt is the wall clock of a node.
type clockAt struct {
	outbound.Clock
	now time.Time
}

func (c clockAt) Now() time.Time { return c.now }

func TestStartingNodeDefersSamplesFarAhead(t *testing.T) {
	in := func(year int) time.Time { return time.Date(year, 2, 7, 0, 0, 0, 0, time.UTC) }
	dated := func(year int) *metric.Timestamp { return new(metric.Timestamp(in(year).UnixMicro())) }
	f := func(most time.Duration, clockYear int, at *metric.Timestamp, wantStored bool) {
		t.Helper()
		next := inboundmock.NewMockRecorder(gomock.NewController(t))
		if wantStored {
			next.EXPECT().Record(gomock.Any(), gomock.Any())
		}
		n := &node{unknown: true}
		recorder := n.filter(next, intake.Ahead(most, n, clockAt{now: in(clockYear)}))
		_, err := recorder.Record(t.Context(), inbound.RecordRequest{
			Observations: []metric.Observation{observation(t, "cpu", at)}, Rejections: &inbound.Rejections{},
		})
		isDeferred := fault.KindOf(err) == fault.Unavailable && fault.From(err).Code() == "time_unknown"
		if (wantStored && err != nil) || (!wantStored && !isDeferred) {
			t.Errorf("%v in %d, a sample at %v: %v, want stored=%v", most, clockYear, at, err, wantStored)
		}
	}
	f(intake.AheadDefault, 2027, dated(2027), true)
	f(intake.AheadDefault, 2027, dated(2031), true)
	f(intake.AheadDefault, 2027, nil, true)
	f(intake.AheadDefault, 1970, dated(2027), true)
	f(24*time.Hour, 1970, dated(2027), true)
	f(0, 2027, dated(2099), true)
	f(intake.AheadDefault, 2027, dated(2099), false)
	f(intake.AheadDefault, 2027, new(metric.TimestampMax), false)
	f(24*time.Hour, 2027, dated(2028), false)
}

func TestDefaultLimitNeedsAClockThatWasSet(t *testing.T) {
	f := func(most time.Duration, clockYear, sampleYear int, want bool) {
		t.Helper()
		in := func(year int) metric.Timestamp {
			return metric.Timestamp(time.Date(year, 2, 7, 0, 0, 0, 0, time.UTC).UnixMicro())
		}
		rule := intake.Ahead(most, &node{}, clockAt{})(outbound.Times{Cluster: in(clockYear)})
		if got := rule.Rejects != nil && rule.Rejects(in(sampleYear), metric.Series{}); got != want {
			t.Errorf("%v in %d: a sample of %d is rejected=%v, want %v", most, clockYear, sampleYear, got, want)
		}
	}
	f(intake.AheadDefault, 2027, 2036, true)
	f(intake.AheadDefault, 2027, 2031, false)
	f(intake.AheadDefault, 1970, 2027, false)
	f(24*time.Hour, 1970, 2027, true)
}

// TestOthersAreStored writes samples of which some are too old, some too far ahead, and one is rejected by what
// follows.
func TestOthersAreStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		next := inboundmock.NewMockRecorder(gomock.NewController(t))
		n := &node{policy: parse(t, "2d")}
		recorder := n.filter(next, intake.Ahead(24*time.Hour, n, clockAt{}), intake.Expired(n))
		now := n.Times().Cluster
		at := func(hours int) metric.Observation {
			return observation(t, "cpu", new(now+metric.Timestamp(hours)*3600e6))
		}
		batch := []metric.Observation{at(99), at(0), at(-99), at(-1), at(98), at(1)}
		next.EXPECT().Record(gomock.Any(), gomock.Any()).
			DoAndReturn(func(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
				if !slices.Equal(req.Observations, []metric.Observation{batch[1], batch[3], batch[5]}) {
					t.Errorf("%d samples reach the shards: %v", len(req.Observations), req.Observations)
				}
				req.Rejections.Note(errors.New("no room"), 1)
				return inbound.RecordReply{Stored: 2}, nil
			})
		rejections := &inbound.Rejections{}
		reply, err := recorder.Record(t.Context(), inbound.RecordRequest{Observations: batch, Rejections: rejections})
		slices.Sort(rejections.Observations)
		if err != nil || reply.Stored != 2 || !slices.Equal(rejections.Observations, []int{0, 2, 3, 4}) ||
			n.expired != 1 || n.looked != len(batch) {
			t.Errorf("Record = %+v, %v, rejected %v, %d expired", reply, err, rejections.Observations, n.expired)
		}
		if code := fault.From(rejections.First).Code(); code != "timestamp_in_future" {
			t.Errorf("the first reason is %s", code)
		}
		rejections = &inbound.Rejections{}
		reply, err = recorder.Record(t.Context(),
			inbound.RecordRequest{Observations: batch[:1], Rejections: rejections})
		if err != nil || reply.Stored != 0 || len(rejections.Observations) != 1 {
			t.Errorf("without a good sample: %+v, %v, %v", reply, err, rejections)
		}
	})
}
