package federation_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
	"github.com/prometheus/prometheus/promql"

	"github.com/raftmetrics/raftmetrics/adapters/format/federation"
)

const protobuf = "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited"

func write(t *testing.T, accept string, samples promql.Vector) string {
	t.Helper()
	var body bytes.Buffer
	format := federation.Negotiate(http.Header{"Accept": {accept}})
	if err := federation.Write(&body, format, slices.Clone(samples), labels.FromStrings("region", "eu")); err != nil {
		t.Fatal(err)
	}
	return body.String()
}

var mixed = promql.Vector{
	{Metric: labels.FromStrings("A", "1", "__name__", "up", "instance", "a", "region", "us"), T: 1, F: 1},
	{Metric: labels.FromStrings("__name__", "cpu.load", "k", "a\"\n"), T: 2, F: 0.5},
	{Metric: labels.FromStrings("__name__", "empty"), T: 3, H: &histogram.FloatHistogram{}},
	{Metric: labels.FromStrings("__name__", "size"), T: 4, H: &histogram.FloatHistogram{
		Schema: histogram.CustomBucketsSchema, Count: 5, Sum: 9, CustomValues: []float64{1, 2, 3},
		PositiveSpans:   []histogram.Span{{Offset: 1, Length: 1}, {Offset: 1, Length: 1}},
		PositiveBuckets: []float64{2, 3},
	}},
	{Metric: labels.FromStrings("__name__", "up"), T: 5, H: &histogram.FloatHistogram{
		CounterResetHint: histogram.GaugeType, Count: 3, Sum: 1, PositiveSpans: []histogram.Span{{Length: 1}},
		PositiveBuckets: []float64{1}, NegativeSpans: []histogram.Span{{Length: 1}}, NegativeBuckets: []float64{2},
	}},
}

func TestText(t *testing.T) {
	const want = `# Series with native histograms are omitted: 2. They need the protobuf format.
# TYPE cpu_load untyped
cpu_load{k="a\"\n",region="eu",instance=""} 0.5 2
# TYPE size histogram
size_bucket{region="eu",instance="",le="1"} 0 4
size_bucket{region="eu",instance="",le="2"} 2 4
size_bucket{region="eu",instance="",le="3"} 2 4
size_bucket{region="eu",instance="",le="+Inf"} 5 4
size_sum{region="eu",instance=""} 9 4
size_count{region="eu",instance=""} 5 4
# TYPE up untyped
up{A="1",instance="a",region="us"} 1 1
`
	if got := write(t, "application/openmetrics-text", mixed); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if got := write(t, "text/plain;version=0.0.4;escaping=allow-utf-8", mixed); !strings.Contains(got, `{"cpu.load",`) {
		t.Errorf("a name is escaped in\n%s", got)
	}
}

func TestPrometheusGetsNamesUnescaped(t *testing.T) {
	const byDefault = "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.7," +
		"application/openmetrics-text;version=0.0.1;q=0.6,text/plain;version=1.0.0;escaping=allow-utf-8;q=0.5," +
		"text/plain;version=0.0.4;q=0.4,*/*;q=0.3"
	if got := write(t, byDefault, mixed); !strings.Contains(got, `{"cpu.load",`) {
		t.Errorf("a name is escaped in\n%s", got)
	}
}

// scrape returns the native histograms that Prometheus' parser finds, and the number of floats.
func scrape(t *testing.T, body string) (histograms []string, floats int) {
	t.Helper()
	p, err := textparse.New([]byte(body), protobuf, labels.NewSymbolTable(), textparse.ParserOptions{})
	for entry := textparse.EntryInvalid; err == nil; entry, err = p.Next() {
		switch entry {
		case textparse.EntrySeries:
			floats++
		case textparse.EntryHistogram:
			_, at, h, fh := p.Histogram()
			if fh == nil {
				fh = h.ToFloat(nil)
			}
			histograms = append(histograms, fmt.Sprint(*at, fh, fh.CounterResetHint == histogram.GaugeType))
		default:
		}
	}
	if !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	return histograms, floats
}

func TestProtobufHasNativeHistograms(t *testing.T) {
	got, floats := scrape(t, write(t, protobuf, mixed))
	want := []string{fmt.Sprint(3, mixed[2].H, false), fmt.Sprint(5, mixed[4].H, true)}
	if !slices.Equal(got, want) || floats != 8 {
		t.Errorf("got %v and %d floats, want %v and 8", got, floats, want)
	}
}

func TestLargeFamily(t *testing.T) {
	samples := make(promql.Vector, 2500)
	for i := range samples {
		samples[i].Metric = labels.FromStrings("__name__", "m", "i", strconv.Itoa(i))
	}
	if _, floats := scrape(t, write(t, protobuf, samples)); floats != len(samples) {
		t.Errorf("%d samples, want %d", floats, len(samples))
	}
	text := write(t, "", samples)
	if strings.Count(text, "# TYPE") != 1 || strings.Count(text, "\nm{") != len(samples) {
		t.Errorf("want one TYPE line and %d samples in %.200s", len(samples), text)
	}
}

func TestCountIsNotBelowBuckets(t *testing.T) {
	rates := promql.Vector{{Metric: labels.FromStrings("__name__", "size"), T: 1, H: &histogram.FloatHistogram{
		Schema: histogram.CustomBucketsSchema, Count: 0.3, CustomValues: []float64{1, 2},
		PositiveSpans: []histogram.Span{{Length: 2}}, PositiveBuckets: []float64{0.1, 0.2},
	}}}
	const want = `size_count{region="eu",instance=""} 0.30000000000000004 1`
	if got := write(t, "", rates); !strings.Contains(got, want) {
		t.Errorf("got\n%swant %s", got, want)
	}
}
