package appender_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/appender"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// fixture is a batch whose observations are captured, unless failure is set.
type fixture struct {
	*appender.Batch
	observations []metric.Observation
	failure      error
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	known, err := appender.NewCache(nil)
	if err != nil {
		t.Fatal(err)
	}
	return &fixture{Batch: appender.NewBatch(known)}
}

// begin starts a request at now.
func (fx *fixture) begin(now time.Time) {
	fx.Reset()
	fx.observations = nil
	fx.Begin(now, metric.Part{}, func(req inbound.RecordRequest) (inbound.RecordReply, error) {
		if fx.failure == nil {
			fx.observations = append(fx.observations, req.Observations...)
		}
		return inbound.RecordReply{}, fx.failure
	})
}

// TestMetadataIsStoredOnceAnHour covers clients that send metadata with every request.
func TestMetadataIsStoredOnceAnHour(t *testing.T) {
	fx := newFixture(t)
	hour := time.Unix(0, 0).Add(24 * time.Hour)
	about := prompb.MetricMetadata{
		MetricFamilyName: "latency_bucket", Type: prompb.MetricMetadata_HISTOGRAM, Help: "How long.",
	}
	other := about
	other.Help = "How long it took."
	for i, c := range []struct {
		at      time.Duration
		about   prompb.MetricMetadata
		failure error
		stored  int
	}{
		{time.Minute, about, errors.New("no leader"), 0},
		{time.Minute, about, nil, 1},
		{59 * time.Minute, about, nil, 0},
		{59 * time.Minute, other, nil, 1},
		{61 * time.Minute, about, nil, 1},
	} {
		fx.failure = c.failure
		fx.begin(hour.Add(c.at))
		for range 3 { // as in a request with three series of the metric
			if err := fx.Metadata(c.about); err != nil {
				t.Fatal(err)
			}
		}
		if err := fx.Flush(); !errors.Is(err, c.failure) {
			t.Errorf("%d: %v, want %v", i, err, c.failure)
		}
		if got := fx.Stored()[appender.Metadata]; got != c.stored {
			t.Errorf("%d: stored %d times, want %d", i, got, c.stored)
		}
		if c.stored > 0 {
			first := fx.observations[0].At(0)
			if first.Series().Key() != `__metadata__{__metric__="latency"}` ||
				!first.Timestamp().Time().Equal(hour.Add(c.at).Truncate(time.Hour)) {
				t.Errorf("%d: stored as %s at %s", i, first.Series().Key(), first.Timestamp())
			}
		}
	}
}

// TestExemplarsOfOneMillisecondAreKept covers native histograms, which often have several exemplars with one timestamp.
func TestExemplarsOfOneMillisecondAreKept(t *testing.T) {
	fx := newFixture(t)
	fx.begin(time.Unix(0, 0))
	series, err := fx.Series(appender.AppendLabel(nil, "__name__", "latency"))
	if err != nil {
		t.Fatal(err)
	}
	const many = 1000 // more than fit
	for i := range many {
		if err := fx.Exemplar(series, prompb.Exemplar{Value: float64(i), Timestamp: 5000}); err != nil {
			t.Fatal(err)
		}
	}
	if err := fx.Flush(); err != nil {
		t.Fatal(err)
	}
	var times []int64
	var values []float64
	for _, o := range fx.observations {
		times, values = append(times, int64(o.At(0).Timestamp())), append(values, o.At(0).Value())
	}
	var found int
	payload.EachExemplar(rawdata.Series{Columns: []rawdata.Column{rawdata.NewColumn(times, values)}},
		func(e *prompb.Exemplar) bool {
			if e.Value != float64(found) || e.Timestamp != 5000 {
				t.Errorf("exemplar %d is %v", found, e)
			}
			found++
			return true
		})
	rejected, reason := fx.Rejected()
	if found < 100 || found != fx.Stored()[appender.Exemplar] || found+rejected[appender.Exemplar] != many ||
		reason == nil {
		t.Errorf("%d exemplars are found, %d were stored, %d rejected: %v", found, fx.Stored()[appender.Exemplar],
			rejected[appender.Exemplar], reason)
	}
}

func TestLongLabelsAreRecordedInSeveralWrites(t *testing.T) {
	const count, writeBytesMax = 600, 16 << 20
	fx := newFixture(t)
	fx.Begin(time.Now(), metric.Part{}, func(req inbound.RecordRequest) (inbound.RecordReply, error) {
		size := 0
		for _, o := range req.Observations {
			size += len(o.Series().Key())
		}
		if size > writeBytesMax {
			t.Errorf("a write has %d bytes of keys", size)
		}
		return inbound.RecordReply{}, nil
	})
	long := appender.AppendLabel(nil, "note", strings.Repeat("x", 64<<10))
	for i := range count {
		series, err := fx.Series(appender.AppendLabel(long, "__name__", "m"+strconv.Itoa(i)))
		if err != nil {
			t.Fatal(err)
		}
		if err := fx.Number(series, 1, 1, 0); err != nil {
			t.Fatal(err)
		}
	}
	if err := fx.Flush(); err != nil || fx.Stored()[appender.Number] != count {
		t.Errorf("stored %v, %v, want %d", fx.Stored(), err, count)
	}
}
