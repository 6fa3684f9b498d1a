package prove

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
)

// sample is a number at a time.
type sample struct {
	number int
	at     time.Time
}

// protocol is an API for writing and reading samples.
type protocol interface {
	send(ctx context.Context, c *client.Client, series int, batch []sample) error
	// newest returns the newest number that a query finds, or 0.
	newest(ctx context.Context, c *client.Client, series int) (int, error)
	// stored returns all numbers between two times, inclusive, with duplicates.
	stored(ctx context.Context, c *client.Client, series int, from, to time.Time) ([]int, error)
	remove(ctx context.Context, c *client.Client, own bool) error
}

// tagSeries is the tag that distinguishes the series of a run.
const tagSeries = "series"

// remoteWrite writes with Prometheus remote write and reads with PromQL.
type remoteWrite struct{ metric string }

func (w remoteWrite) selector(series int) string {
	return fmt.Sprintf("%s{%s=\"%d\"}", w.metric, tagSeries, series)
}

func (w remoteWrite) send(ctx context.Context, c *client.Client, series int, batch []sample) error {
	of := prompb.TimeSeries{Labels: []prompb.Label{
		{Name: "__name__", Value: w.metric}, {Name: tagSeries, Value: strconv.Itoa(series)},
	}}
	for _, s := range batch {
		of.Samples = append(of.Samples, prompb.Sample{Value: float64(s.number), Timestamp: s.at.UnixMilli()})
	}
	body, err := (&prompb.WriteRequest{Timeseries: []prompb.TimeSeries{of}}).Marshal()
	if err != nil {
		return err
	}
	_, err = c.Do(ctx, client.Request{
		Method: http.MethodPost, Path: "/api/v1/write", Body: snappy.Encode(nil, body),
		ContentType: "application/x-protobuf", Encoding: "snappy",
	}, discard)
	return err
}

func discard(body io.Reader) error {
	_, err := io.Copy(io.Discard, body)
	return err
}

// values returns the numbers of an expression's only series.
func (w remoteWrite) values(
	ctx context.Context, c *client.Client, expression string, at time.Time,
) (numbers []int, err error) {
	query := url.Values{"query": {expression}}
	if !at.IsZero() {
		query.Set("time", strconv.FormatFloat(float64(at.UnixMilli())/1000, 'f', 3, 64))
	}
	text, err := c.Fetch(ctx, client.Request{Path: "/api/v1/query", Query: query})
	if err != nil {
		return nil, err
	}
	type point [2]any
	var response struct {
		Data struct {
			Result []struct {
				Value  *point  `json:"value"`
				Values []point `json:"values"`
			} `json:"result"`
		} `json:"data"`
	}
	if err := json.Unmarshal(text, &response); err != nil {
		return nil, fmt.Errorf("read the response to %s: %w", expression, err)
	}
	for _, one := range response.Data.Result {
		if one.Value != nil {
			one.Values = append(one.Values, *one.Value)
		}
		for _, p := range one.Values {
			text, _ := p[1].(string)
			number, err := strconv.ParseFloat(text, 64)
			if err != nil {
				return nil, fmt.Errorf("read the response to %s: %w", expression, err)
			}
			numbers = append(numbers, int(number))
		}
	}
	return numbers, nil
}

func (w remoteWrite) newest(ctx context.Context, c *client.Client, series int) (int, error) {
	found, err := w.values(ctx, c, w.selector(series), time.Time{})
	if err != nil || len(found) == 0 {
		return 0, err
	}
	return found[0], nil
}

// span is the range of one query, small enough for any store's sample limit.
const span = time.Minute

func (w remoteWrite) stored(
	ctx context.Context, c *client.Client, series int, from, to time.Time,
) (all []int, err error) {
	for end := to; !end.Before(from); end = end.Add(-span) {
		// ranges exclude their start in VictoriaMetrics and Prometheus 3
		found, err := w.values(ctx, c, fmt.Sprintf("%s[%dms]", w.selector(series), span.Milliseconds()), end)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func (w remoteWrite) remove(ctx context.Context, c *client.Client, own bool) error {
	if own {
		return removeOwn(ctx, c, w.metric)
	}
	_, err := c.Do(ctx, client.Request{
		Method: http.MethodPost, Path: "/api/v1/admin/tsdb/delete_series", Query: url.Values{"match[]": {w.metric}},
	}, discard)
	return err
}

// removeOwn deletes a metric from RaftMetrics.
func removeOwn(ctx context.Context, c *client.Client, metric string) error {
	_, err := c.Do(ctx, client.Request{Method: http.MethodDelete, Path: "/metrics/" + metric}, discard)
	if client.IsAbsent(err) {
		return nil
	}
	return err
}

// keyedWrite uses the native API, which keeps duplicate samples. An idempotency key keeps a retried batch from being
// stored twice.
type keyedWrite struct{ metric string }

func (w keyedWrite) send(ctx context.Context, c *client.Client, series int, batch []sample) error {
	var body []byte
	for _, s := range batch {
		body = fmt.Appendf(body, "{\"metric_name\":%q,\"value\":%d,\"timestamp\":%q,\"tags\":{%q:\"%d\"}}\n",
			w.metric, s.number, s.at.UTC().Format(time.RFC3339Nano), tagSeries, series)
	}
	_, err := c.Do(ctx, client.Request{
		Method: http.MethodPost, Path: "/metrics", Body: body, ContentType: "application/x-ndjson",
		Key: fmt.Sprintf("%s-%d-%d", w.metric, series, batch[0].number),
	}, discard)
	return err
}

func (w keyedWrite) query(series int) url.Values {
	return url.Values{"metric": {w.metric}, "tag." + tagSeries: {strconv.Itoa(series)}}
}

func (w keyedWrite) newest(ctx context.Context, c *client.Client, series int) (int, error) {
	query := w.query(series)
	query.Set("agg", "max")
	text, err := c.Fetch(ctx, client.Request{Path: "/aggregate", Query: query})
	if err != nil {
		return 0, err
	}
	var response struct{ Aggregations struct{ Max float64 } }
	err = json.Unmarshal(text, &response)
	return int(response.Aggregations.Max), err
}

func (w keyedWrite) stored(ctx context.Context, c *client.Client, series int, _, _ time.Time) (all []int, err error) {
	err = c.EachPage(ctx, w.query(series), 10_000, func(page client.Page) error {
		lines := bufio.NewScanner(page.Body)
		for lines.Scan() {
			var one struct{ Value float64 }
			if err := json.Unmarshal(lines.Bytes(), &one); err != nil {
				return errors.Join(errors.New("read samples"), err)
			}
			if one.Value != math.Trunc(one.Value) {
				return fmt.Errorf("there is a sample that was not written: %s", strings.TrimSpace(lines.Text()))
			}
			all = append(all, int(one.Value))
		}
		return lines.Err()
	})
	return all, err
}

func (w keyedWrite) remove(ctx context.Context, c *client.Client, _ bool) error {
	return removeOwn(ctx, c, w.metric)
}
