package history

import (
	"reflect"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/cli/relabel"
	"github.com/raftmetrics/raftmetrics/domain/merge"
)

func TestResolvedSamplesKeepTheirContent(t *testing.T) {
	series := prompb.TimeSeries{
		Samples: []prompb.Sample{{Timestamp: 1, Value: 10}, {Timestamp: 3, Value: 30}, {Timestamp: 5, Value: 50}},
		Histograms: []prompb.Histogram{
			{Timestamp: 2, Sum: 20, PositiveDeltas: []int64{2}}, {Timestamp: 4, Sum: 40, PositiveDeltas: []int64{4}},
		},
	}
	h := &directoryImport{relabeler: &relabel.Relabeler{}}
	kept := slices.DeleteFunc(h.describe(series).Samples, func(s merge.HistorySample) bool { return s.Value < 25 })
	for i := range kept {
		kept[i].Millis += 100
	}
	keepSamples(&series, kept)
	want := prompb.TimeSeries{
		Samples:    []prompb.Sample{{Timestamp: 103, Value: 30}, {Timestamp: 105, Value: 50}},
		Histograms: []prompb.Histogram{{Timestamp: 104, Sum: 40, PositiveDeltas: []int64{4}}},
	}
	if !reflect.DeepEqual(series, want) {
		t.Errorf("series=%v, want %v", series, want)
	}
}
