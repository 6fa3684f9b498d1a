package data

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/adapters/format/params"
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

// headerOmitted lists the kinds of selected data that the formats of GET /samples cannot hold.
const headerOmitted = "X-RaftMetrics-Omitted"

// headerIDs says that the samples have event IDs, and so a table a column for them.
const headerIDs = "X-RaftMetrics-IDs"

// getSamples serves the raw samples of a metric, series by series, as NDJSON that POST /metrics accepts, as CSV, as
// Parquet or in the native format. With a limit it serves one page.
func (a *API) getSamples(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := a.timedParams(r, "metric", "from", "to", "format", "limit", "cursor", params.TagPrefix, "level",
		"ids", "freshness", "timeout")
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
	page, err := pageRequest(p, req, contentType == native.ContentType)
	if err != nil {
		return err
	}
	withIDs, err := p.Bool("ids")
	if err != nil {
		return err
	}
	ctx, end, err := a.ports.Reads.Begin(x, r, p, req.Requirement)
	if err != nil {
		return err
	}
	defer func() {
		if err = end(err); err != nil {
			delete(x.Header(), headerNext)
			delete(x.Header(), headerOmitted)
		}
	}()
	found, release, err := a.readSamples(ctx, x, req, page)
	if err != nil {
		return err
	}
	defer release()
	slices.SortFunc(found, func(a, b rawdata.Series) int { return cmp.Compare(a.Series.Key(), b.Series.Key()) })
	for i := range found {
		x.SamplesRead += int64(found[i].Len())
	}
	if page != nil && !page.AsStored && contentType != contentTypeLines {
		columns, err := a.columnsOf(ctx, page)
		if err != nil {
			return err
		}
		found = append(found, columns...)
	}
	table := statement.Samples{Series: found, IDs: withIDs || rawdata.HasEventIDs(found)}
	if table.IDs {
		x.Header()[headerIDs] = []string{"true"}
	}
	return x.Stream(ctx, r, contentType, response.ShortBytes, func(t *response.Encoder) {
		switch contentType {
		case response.ContentTypeParquet:
			t.Finish(a.ports.Statements.WriteSamples(ctx, table, statement.Parquet, t))
		case native.ContentType:
			t.Finish(writeNative(t, found))
		case contentTypeCSV:
			writeCSV(t, table)
		default:
			writeLines(t, found)
		}
	})
}

func reportOmitted(x *response.Exchange, m rawdata.Marked) {
	var kinds []string
	for kind, count := range map[string]int{
		"native histograms": m.Histograms, "non-finite values": m.NonFinite, "exemplars or metadata": m.Records,
		"start timestamps": m.Starts, "delta intervals": m.Intervals,
	} {
		if count > 0 {
			kinds = append(kinds, kind)
		}
	}
	if len(kinds) > 0 {
		slices.Sort(kinds)
		x.Header()[headerOmitted] = []string{strings.Join(kinds, ", ")}
	}
}

func samplesRequest(p params.Params) (req inbound.SamplesRequest, err error) {
	selector := rawdata.Selector{}
	name, given := p.Get("metric")
	if !given {
		return req, fault.Field("metric", "is missing", "the name of a metric")
	}
	if selector.Metric, err = params.ParseMetric(name); err != nil {
		return req, err
	}
	spec := aggregate.QuerySpec{}
	if err := p.ParseSpec(&spec); err != nil {
		return req, err
	}
	selector.Matchers, selector.Range = spec.Matchers, spec.Range
	if req.Query, err = rawdata.NewQuery(selector); err != nil {
		return req, err
	}
	req.Suspects = p.Suspects()
	req.Requirement, err = p.Requirement()
	return req, err
}

// sampleFormat returns the content type selected by the format parameter, or else by the Accept header.
func sampleFormat(p params.Params, r *http.Request) (string, error) {
	format, given := p.Get("format")
	accepts := func(media string) bool { return !given && strings.Contains(r.Header.Get("Accept"), media) }
	switch {
	case format == "csv", accepts("text/csv"):
		return contentTypeCSV, nil
	case format == "parquet", accepts(response.ContentTypeParquet):
		return response.ContentTypeParquet, nil
	case format == "native", accepts(native.ContentType):
		return native.ContentType, nil
	case format == "ndjson", !given:
		return contentTypeLines, nil
	}
	return "", fault.Field("format", "is unknown", "ndjson, csv, parquet or native")
}

// eachSample calls add for each sample with a finite value, after terminating any preceding line.
func eachSample(
	t *response.Encoder, found []rawdata.Series, add func(metric.Series, metric.Timestamp, float64, metric.EventID),
) {
	for i := range found {
		var ids metric.EventIDReader
		for c := range found[i].Columns {
			column := &found[i].Columns[c]
			for k, value := range column.Values() {
				id, _ := ids.Read(value)
				if !metric.IsFinite(value) {
					continue
				}
				if t.HasData() {
					t.Buf = append(t.Buf, '\n')
				}
				add(found[i].Series, metric.Timestamp(column.At(k)), value, id)
				if !t.FlushIfFull() {
					return
				}
			}
		}
	}
}

// writeNative writes the series in the order in which they end, so that an import stays within the series limits.
func writeNative(t *response.Encoder, found []rawdata.Series) error {
	slices.SortStableFunc(found, func(a, b rawdata.Series) int {
		return cmp.Compare(a.Summary().Last, b.Summary().Last)
	})
	for i := range found { // An error cannot be sent once the response has begun.
		if _, err := native.Split(found[i]); err != nil {
			return err
		}
	}
	t.Buf = append(t.Buf, native.Magic...)
	for i := range found {
		records, _ := native.Split(found[i])
		for _, record := range records {
			if t.Buf = native.Append(t.Buf, record); !t.FlushIfFull() {
				return t.Err
			}
		}
	}
	t.Buf = append(t.Buf, native.End...)
	return nil
}

// writeLines appends one JSON object per line.
func writeLines(t *response.Encoder, found []rawdata.Series) {
	eachSample(t, found, func(series metric.Series, at metric.Timestamp, value float64, id metric.EventID) {
		sample, err := metric.NewSample(series, at, value)
		if err != nil {
			t.Err = errNotFinite.WithCause(err)
			return
		}
		t.Buf = withEventID(appendSample(t.Buf, sample), id)
	})
}

// writeCSV appends CSV (RFC 4180) with a column for each tag key of the series.
func writeCSV(t *response.Encoder, table statement.Samples) {
	keys, err := table.TagColumns()
	if err != nil {
		t.Err = err
		return
	}
	t.Buf = append(t.Buf, "timestamp,value"...)
	for _, key := range keys {
		t.Buf = appendCSV(append(t.Buf, ','), key)
	}
	if table.IDs {
		t.Buf = append(t.Buf, ","+metric.EventIDColumn...)
	}
	eachSample(t, table.Series, func(series metric.Series, at metric.Timestamp, value float64, id metric.EventID) {
		t.Buf = at.AppendTo(t.Buf)
		t.Buf = response.AppendNumber(append(t.Buf, ','), value)
		tags := series.Tags()
		for _, key := range keys {
			value, _ := tags.Get(key)
			t.Buf = appendCSV(append(t.Buf, ','), value)
		}
		if table.IDs {
			t.Buf = appendCSV(append(t.Buf, ','), id.String())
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
