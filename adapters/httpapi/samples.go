package httpapi

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	contentTypeLines = "application/x-ndjson"
	contentTypeCSV   = "text/csv; charset=utf-8"
)

// getSamples answers with the samples of a metric as they are stored, series by series: as lines that POST /metrics
// takes, as CSV, or as Parquet. With a limit it answers with one page of them.
func (s *Server) getSamples(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := s.timedParams(r, "metric", "from", "to", "format", "limit", "cursor", params.TagPrefix, "level", "freshness", "timeout")
	if err != nil {
		return err
	}
	contentType, err := sampleFormat(p, r)
	if err != nil {
		return err
	}
	req, err := samplesRequest(p)
	if err != nil {
		return err
	}
	page, err := pageRequest(p, req)
	if err != nil {
		return err
	}
	ctx, end, err := s.reading(x, r, p, req.Requirement)
	if err != nil {
		return err
	}
	defer func() {
		if err = end(err); err != nil {
			delete(x.Header(), headerNext)
		}
	}()
	found, release, err := s.readSamples(ctx, x, req, page)
	if err != nil {
		return err
	}
	defer release()
	slices.SortFunc(found, func(a, b rawdata.Series) int { return cmp.Compare(a.Series.Key(), b.Series.Key()) })
	for i := range found {
		x.SamplesRead += int64(found[i].Len())
	}
	if page != nil && contentType != contentTypeLines {
		columns, err := s.columnsOf(ctx, page)
		if err != nil {
			return err
		}
		found = append(found, columns...)
	}
	return x.SendLong(ctx, r, contentType, response.ShortBytes, func(t *response.Text) {
		switch contentType {
		case response.ContentTypeParquet:
			t.Take(s.ports.Statements.WriteSamples(ctx, found, statement.Parquet, t))
		case contentTypeCSV:
			writeTable(t, found)
		default:
			writeLines(t, found)
		}
	})
}

func samplesRequest(p params.Params) (req inbound.SamplesRequest, err error) {
	selector := rawdata.Selector{}
	name, given := p.Get("metric")
	if !given {
		return req, fault.Field("metric", "is missing", "the name of a metric")
	}
	if selector.Metric, err = params.MetricOf(name); err != nil {
		return req, err
	}
	spec := aggregate.QuerySpec{}
	if err := readSpec(p, &spec); err != nil {
		return req, err
	}
	selector.Matchers, selector.Range = spec.Matchers, spec.Range
	if req.Query, err = rawdata.NewQuery(selector); err != nil {
		return req, err
	}
	req.Requirement, err = p.Requirement()
	return req, err
}

// sampleFormat returns the content type that the parameter format asks for, or else the header Accept.
func sampleFormat(p params.Params, r *http.Request) (string, error) {
	format, given := p.Get("format")
	accepts := func(media string) bool { return !given && strings.Contains(r.Header.Get("Accept"), media) }
	switch {
	case format == "csv", accepts("text/csv"):
		return contentTypeCSV, nil
	case format == "parquet", accepts(response.ContentTypeParquet):
		return response.ContentTypeParquet, nil
	case format == "ndjson", !given:
		return contentTypeLines, nil
	}
	return "", fault.Field("format", "is unknown", "ndjson, csv or parquet")
}

// eachSample calls add for each sample whose value is finite, with the text before it ended by a line end.
func eachSample(t *response.Text, found []rawdata.Series, add func(series metric.Series, at metric.Timestamp, value float64)) {
	for i := range found {
		for c := range found[i].Columns {
			column := &found[i].Columns[c]
			for k, value := range column.Values() {
				if !metric.IsFinite(value) {
					continue
				}
				if t.Begun() {
					t.Text = append(t.Text, '\n')
				}
				if add(found[i].Series, metric.Timestamp(column.At(k)), value); !t.GoOn() {
					return
				}
			}
		}
	}
}

// writeLines appends a JSON object a line.
func writeLines(t *response.Text, found []rawdata.Series) {
	eachSample(t, found, func(series metric.Series, at metric.Timestamp, value float64) {
		sample, err := metric.NewSample(series, at, value)
		if err != nil {
			t.Err = errNotFinite.WithCause(err)
			return
		}
		t.Text = appendSample(t.Text, sample)
	})
}

// writeTable appends CSV (RFC 4180) with a column for each tag key that a series has.
func writeTable(t *response.Text, found []rawdata.Series) {
	keys, err := statement.TagColumns(found)
	if err != nil {
		t.Err = err
		return
	}
	t.Text = append(t.Text, "timestamp,value"...)
	for _, key := range keys {
		t.Text = appendCSV(append(t.Text, ','), key)
	}
	eachSample(t, found, func(series metric.Series, at metric.Timestamp, value float64) {
		t.Text, _ = at.AppendText(t.Text) // never fails
		t.Text = response.AppendNumber(append(t.Text, ','), value)
		tags := series.Tags()
		for _, key := range keys {
			value, _ := tags.Get(key)
			t.Text = appendCSV(append(t.Text, ','), value)
		}
	})
}

// appendCSV appends a field, in quotes if it needs them.
func appendCSV(b []byte, text string) []byte {
	if !strings.ContainsAny(text, "\",\r\n") {
		return append(b, text...)
	}
	return append(append(append(b, '"'), strings.ReplaceAll(text, `"`, `""`)...), '"')
}
