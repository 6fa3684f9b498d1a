package openmetrics_test

import (
	"maps"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"

	"github.com/raftmetrics/raftmetrics/adapters/format/openmetrics"
)

func TestPrometheusReadsWhatIsWritten(t *testing.T) {
	f := func(set map[string]string, first int64, wantQuoted bool) {
		t.Helper()
		series, quoted := openmetrics.Series(set)
		for millis := first; millis < first+1000; millis++ {
			line := openmetrics.AppendSample(nil, series, "1.5", millis)
			p := textparse.NewOpenMetricsParser(append(line, openmetrics.End...), labels.NewSymbolTable())
			if _, err := p.Next(); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			var got labels.Labels
			p.Labels(&got)
			_, at, value := p.Series()
			if *at != millis || value != 1.5 || !maps.Equal(got.Map(), set) || quoted != wantQuoted {
				t.Fatalf("%s is read as %v %v %d; quoted: %v", line, got, value, *at, quoted)
			}
		}
	}
	f(map[string]string{"__name__": "a:b"}, 1000, false)
	f(map[string]string{"__name__": "a", "le": "1", "text": "\"\\n\n\t# é}"}, 1_080_000_000_000, false)
	f(map[string]string{"__name__": "a.b"}, 1_798_000_000_000, true)
	f(map[string]string{"__name__": "a", "host.name": "x"}, 2_150_000_000_000, true)
}
