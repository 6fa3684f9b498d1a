package decoders

import (
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"

	"github.com/raftmetrics/raftmetrics/adapters/format/remoteread"
	"github.com/raftmetrics/raftmetrics/adapters/format/remotewrite"
	"github.com/raftmetrics/raftmetrics/adapters/storage/memtable"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/mutate"
)

func run[T string | []byte](t *testing.T, name string, factor int, decode decoder, valid ...T) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		var inputs [][]byte
		for _, input := range valid {
			if err := decode([]byte(input)); err != nil {
				t.Fatalf("%q is not valid: %v", input, err)
			}
			inputs = append(inputs, []byte(input))
		}
		mutate.Run(t, factor, func(input []byte) { _ = decode(input) }, inputs...)
	})
}

func TestMutatedText(t *testing.T) {
	const group = "{name: g, labels: &l {a: b}, rules: [{alert: A, expr: up == 0, labels: *l}, {record: r, expr: m}]}"
	run(t, "JSON", 200, objects(),
		`[{"metric_name":"m\u00e9","value":1e3,"timestamp":"2024-08-01T12:00:00Z","tags":{"a":"b","c":"d"}}]`)
	run(t, "line protocol", 500, lines(), "m,a=b,c=\\ d x=1,y=2i,s=\"t\" 1700000000000000000\nn value=t\n")
	run(t, "series key", 100, errorOf(func(key []byte) (metric.Series, error) {
		return metric.ParseSeriesKey(string(key))
	}), `m{a="b",c="d\"e"}`)
	run(t, "import", 2000, files(),
		"time,host,value\n2024-08-01T12:00:00Z,\"a\",1.5\n2024-08-01T12:01:00Z,b,2\n",
		"# TYPE m counter\nm{a=\"b\"} 1 1700000000000\n",
		`{"metric":{"__name__":"m","a":"b"},"values":[1,2],"timestamps":[1700000000000,1700000001000]}`)
	run(t, "rule file", 5000, ruleFile, "groups:\n- "+group, "kind: PrometheusRule\nspec:\n  groups:\n  - "+group)
	run(t, "ruler group", 5000, rulerGroup, group)
}

func TestMutatedBinary(t *testing.T) {
	h := &histogram.Histogram{
		Schema: 9, Count: 3, PositiveBuckets: []int64{1, 1},
		PositiveSpans: []histogram.Span{{Offset: 1 << 20, Length: 1}, {Offset: 1 << 20, Length: 1}},
	}
	labels := []prompb.Label{{Name: "__name__", Value: "m"}, {Name: "a", Value: "b"}}
	run(t, "remote write 1", 200, remoteWrite(remotewrite.Version1), must((&prompb.WriteRequest{
		Timeseries: []prompb.TimeSeries{{
			Labels: labels, Samples: []prompb.Sample{{Value: 1, Timestamp: 1}},
			Exemplars:  []prompb.Exemplar{{Labels: labels[1:], Timestamp: 1}},
			Histograms: []prompb.Histogram{prompb.FromIntHistogram(2, h)},
		}},
		Metadata: []prompb.MetricMetadata{{MetricFamilyName: "m", Help: "help"}},
	}).Marshal()))
	run(t, "remote write 2", 200, remoteWrite(remotewrite.Version2), must((&writev2.Request{
		Symbols: []string{"", "__name__", "m"},
		Timeseries: []writev2.TimeSeries{{
			LabelsRefs: []uint32{1, 2}, Samples: []writev2.Sample{{Value: 1, Timestamp: 1}},
			Exemplars:  []writev2.Exemplar{{LabelsRefs: []uint32{2, 2}, Timestamp: 1}},
			Histograms: []writev2.Histogram{writev2.FromFloatHistogram(0, 2, h.ToFloat(nil))},
			Metadata:   writev2.Metadata{HelpRef: 2},
		}},
	}).Marshal()))
	run(t, "remote read", 200, errorOf(remoteread.Decode), s2.EncodeSnappy(nil, must((&prompb.ReadRequest{
		Queries: []*prompb.Query{{EndTimestampMs: 1, Matchers: []*prompb.LabelMatcher{{Name: "a", Value: "b"}}}},
	}).Marshal())))
	cutoffs := metric.Cutoffs{Default: 5, Rules: []metric.CutoffRule{{Pattern: "a*", Before: 7}}}
	run(t, "retention", 100, errorOf(memtable.DecodeRetention), memtable.Retention{}.With(cutoffs).Encode())
}
