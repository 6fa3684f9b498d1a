package httpapi

import (
	"net/http"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func TestHistoryTakesOnlySamples(t *testing.T) {
	rg := newRig(t, nil)
	rg.importer.fates = []merge.Fate{merge.Added}
	f := func(name string, exemplars []prompb.Exemplar, metadata []prompb.MetricMetadata, want int) {
		t.Helper()
		message := prompb.WriteRequest{Metadata: metadata, Timeseries: []prompb.TimeSeries{{
			Labels:    []prompb.Label{{Name: metric.NameKey, Value: name}},
			Samples:   []prompb.Sample{{Value: 1, Timestamp: 1000}},
			Exemplars: exemplars,
		}}}
		body, err := message.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		if w := rg.do(request("POST", "/import?mode=history", string(snappy.Encode(nil, body)))); w.Code != want {
			t.Errorf("%d %s, want %d", w.Code, w.Body, want)
		}
	}
	f("up", nil, nil, http.StatusOK)
	f(metric.ExemplarsName, nil, nil, http.StatusOK)
	f(metric.MetadataName, nil, nil, http.StatusOK)
	f("up", []prompb.Exemplar{{Value: 1, Timestamp: 1000}}, nil, http.StatusBadRequest)
	f("up", nil, []prompb.MetricMetadata{{MetricFamilyName: "up", Help: "Up."}}, http.StatusBadRequest)
}
