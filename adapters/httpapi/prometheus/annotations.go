package prometheus

import (
	"context"
	"net/http"
	"strings"

	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// annotations serves exemplars or metadata: it gets them from fetch and encodes them with write.
func (a *API) annotations(x *response.Exchange, r *http.Request, p params.Params,
	fetch func(context.Context, consistency.Requirement) (*promql.Annotations, error), write func(
		*response.Encoder, []rawdata.Series,
	),
) (err error) {
	need, err := p.Requirement()
	if err != nil {
		return err
	}
	ctx, end, err := a.ports.Reads.Begin(x, r, p, need)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	found, err := fetch(ctx, need)
	if err != nil {
		return err
	}
	defer found.Close()
	x.SamplesRead = int64(rawdata.Result{found.Series}.Len())
	return x.StreamJSON(ctx, r, response.ShortBytes, func(t *response.Encoder) {
		t.Buf = append(t.Buf, success...)
		write(t, found.Series)
		t.Buf = append(t.Buf, '}')
	})
}

// exemplars serves the exemplars of the series that a query selects.
func (a *API) exemplars(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	from, err := parseBound(p, "start", metric.TimestampMin.Time())
	if err != nil {
		return err
	}
	to, err := parseBound(p, "end", metric.TimestampMax.Time())
	if err != nil {
		return err
	}
	text, _ := p.Get("query")
	return a.annotations(x, r, p, func(ctx context.Context, need consistency.Requirement) (*promql.Annotations, error) {
		return a.promql.Exemplars(ctx, text, from, to, need)
	}, writeExemplars)
}

func writeExemplars(t *response.Encoder, found []rawdata.Series) {
	t.Buf = append(t.Buf, '[')
	for i, series := range found {
		if i > 0 {
			t.Buf = append(t.Buf, ',')
		}
		t.Buf = append(t.Buf, `{"seriesLabels":{`...)
		t.Buf = appendAnnotated(t.Buf, series.Series)
		t.Buf = append(t.Buf, `},"exemplars":[`...)
		some := false
		payload.EachExemplar(series, func(e *prompb.Exemplar) bool {
			if some {
				t.Buf = append(t.Buf, ',')
			}
			some = true
			t.Buf = appendExemplar(t.Buf, e)
			return t.FlushIfFull()
		})
		t.Buf = append(t.Buf, "]}"...)
		if !t.FlushIfFull() {
			return
		}
	}
	t.Buf = append(t.Buf, ']')
}

// appendAnnotated appends the labels of the series that an exemplar series belongs to.
func appendAnnotated(b []byte, series metric.Series) []byte {
	of, _ := series.Tags().Get(payload.MetricTag)
	b = response.AppendText(append(b, `"__name__":`...), of)
	for _, tag := range series.Tags().All() {
		if tag.Key != payload.MetricTag && tag.Key != metric.TemporalityTag {
			b = response.AppendText(append(response.AppendText(append(b, ','), tag.Key), ':'), tag.Value)
		}
	}
	return b
}

func appendExemplar(b []byte, e *prompb.Exemplar) []byte {
	b = append(b, `{"labels":{`...)
	for i, l := range e.Labels {
		if i > 0 {
			b = append(b, ',')
		}
		b = response.AppendText(append(response.AppendText(b, l.Name), ':'), l.Value)
	}
	b = appendNumber(append(b, `},"value":"`...), e.Value)
	return append(appendTime(append(b, `","timestamp":`...), e.Timestamp), '}')
}

// metadata serves the type, help and unit of all metrics, or of one.
func (a *API) metadata(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	limit, err := parseLimit(p, "limit")
	if err != nil {
		return err
	}
	name, _ := p.Get("metric")
	return a.annotations(x, r, p, func(ctx context.Context, need consistency.Requirement) (*promql.Annotations, error) {
		return a.promql.Metadata(ctx, name, a.ports.Now(), need)
	}, func(t *response.Encoder, found []rawdata.Series) { writeMetadata(t, found, limit) })
}

// writeMetadata appends the metadata of at most limit metrics, or of all if limit is 0.
func writeMetadata(t *response.Encoder, found []rawdata.Series, limit int) {
	t.Buf = append(t.Buf, '{')
	count := 0
	for _, series := range found {
		about, ok := payload.MetadataOf(series)
		if !ok {
			continue
		}
		count++
		if limit > 0 && count > limit {
			break
		}
		if count > 1 {
			t.Buf = append(t.Buf, ',')
		}
		name, _ := series.Series.Tags().Get(payload.MetricTag)
		t.Buf = append(response.AppendText(t.Buf, name), `:[{"type":`...)
		t.Buf = append(response.AppendText(t.Buf, strings.ToLower(about.Type.String())), `,"help":`...)
		t.Buf = append(response.AppendText(t.Buf, about.Help), `,"unit":`...)
		t.Buf = append(response.AppendText(t.Buf, about.Unit), "}]"...)
		if !t.FlushIfFull() {
			return
		}
	}
	t.Buf = append(t.Buf, '}')
}
