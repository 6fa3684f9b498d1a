package prometheus

import (
	"context"
	"net/http"
	"strings"

	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/promql"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/consistency"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// annotations answers with exemplars or metadata: those that ask returns, as write writes them.
func (a *API) annotations(x *response.Exchange, r *http.Request, p params.Params,
	ask func(context.Context, consistency.Requirement) (*promql.Annotations, error), write func(*response.Text, []rawdata.Series),
) (err error) {
	need, err := p.Requirement()
	if err != nil {
		return err
	}
	ctx, end, err := a.ports.Reading(x, r, p, need)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	found, err := ask(ctx, need)
	if err != nil {
		return err
	}
	defer found.Close()
	x.SamplesRead = int64(rawdata.Result{found.Series}.Len())
	return x.SendMade(ctx, r, response.ShortBytes, func(t *response.Text) {
		t.Text = append(t.Text, success...)
		write(t, found.Series)
		t.Text = append(t.Text, '}')
	})
}

// exemplars answers with the exemplars of the series that a query selects.
func (a *API) exemplars(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	from, err := bound(p, "start", metric.TimestampMin.Time())
	if err != nil {
		return err
	}
	to, err := bound(p, "end", metric.TimestampMax.Time())
	if err != nil {
		return err
	}
	text, _ := p.Get("query")
	return a.annotations(x, r, p, func(ctx context.Context, need consistency.Requirement) (*promql.Annotations, error) {
		return a.promql.Exemplars(ctx, text, from, to, need)
	}, writeExemplars)
}

func writeExemplars(t *response.Text, found []rawdata.Series) {
	t.Text = append(t.Text, '[')
	for i, series := range found {
		if i > 0 {
			t.Text = append(t.Text, ',')
		}
		t.Text = append(t.Text, `{"seriesLabels":{`...)
		t.Text = appendAnnotated(t.Text, series.Series)
		t.Text = append(t.Text, `},"exemplars":[`...)
		some := false
		payload.EachExemplar(series, func(e *prompb.Exemplar) bool {
			if some {
				t.Text = append(t.Text, ',')
			}
			some = true
			t.Text = appendExemplar(t.Text, e)
			return t.GoOn()
		})
		if t.Text = append(t.Text, "]}"...); !t.GoOn() {
			return
		}
	}
	t.Text = append(t.Text, ']')
}

// appendAnnotated appends the labels of the series that another one has exemplars of.
func appendAnnotated(b []byte, series metric.Series) []byte {
	of, _ := series.Tags().Get(payload.MetricTag)
	b = response.AppendText(append(b, `"__name__":`...), of)
	for _, tag := range series.Tags().All() {
		if tag.Key != payload.MetricTag {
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

// metadata answers with the type, help and unit of metrics, or of one.
func (a *API) metadata(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := a.formParams(x, r)
	if err != nil {
		return err
	}
	limit, err := most(p, "limit")
	if err != nil {
		return err
	}
	name, _ := p.Get("metric")
	return a.annotations(x, r, p, func(ctx context.Context, need consistency.Requirement) (*promql.Annotations, error) {
		return a.promql.Metadata(ctx, name, a.ports.Now(), need)
	}, func(t *response.Text, found []rawdata.Series) { writeMetadata(t, found, limit) })
}

// writeMetadata appends the metadata of at most limit metrics if that is not 0.
func writeMetadata(t *response.Text, found []rawdata.Series, limit int) {
	t.Text = append(t.Text, '{')
	count := 0
	for _, series := range found {
		about, ok := payload.MetadataOf(series)
		if !ok {
			continue
		}
		if count++; limit > 0 && count > limit {
			break
		}
		if count > 1 {
			t.Text = append(t.Text, ',')
		}
		name, _ := series.Series.Tags().Get(payload.MetricTag)
		t.Text = append(response.AppendText(t.Text, name), `:[{"type":`...)
		t.Text = append(response.AppendText(t.Text, strings.ToLower(about.Type.String())), `,"help":`...)
		t.Text = append(response.AppendText(t.Text, about.Help), `,"unit":`...)
		if t.Text = append(response.AppendText(t.Text, about.Unit), "}]"...); !t.GoOn() {
			return
		}
	}
	t.Text = append(t.Text, '}')
}
