package node

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"time"
)

// PromSeries is a series in a PromQL result.
type PromSeries struct {
	Metric     map[string]string
	Value      [2]any   // instant: the time in seconds, and the value as a string
	Histogram  [2]any   // likewise, instead of the value
	Values     [][2]any // over a range
	Histograms [][2]any
}

// Number returns the value at one time.
func (s *PromSeries) Number() (float64, error) { return strconv.ParseFloat(fmt.Sprint(s.Value[1]), 64) }

// PromQL runs an instant query. The server may also be Prometheus.
func (c *Client) PromQL(ctx context.Context, query string, at time.Time) ([]PromSeries, error) {
	var response struct{ Data struct{ Result []PromSeries } }
	err := c.Get(ctx, "/api/v1/query", &response, "query", query, "time",
		fmt.Sprintf("%.3f", float64(at.UnixMilli())/1000))
	return response.Data.Result, err
}

// Copied counts what a server has of a Prometheus.
type Copied struct{ Series, Samples, Histograms int }

// AwaitCopy waits until a server has the same raw samples as the Prometheus that writes to it. query selects them, as
// up[5m] does. When ctx ends the error says what still differs.
func AwaitCopy(ctx context.Context, prometheus, server *Client, query string, at time.Time) (Copied, error) {
	for {
		copied, err := compareCopy(ctx, prometheus, server, query, at)
		if err == nil {
			return copied, nil
		}
		select {
		case <-ctx.Done():
			return copied, err
		case <-time.After(copyInterval):
		}
	}
}

const copyInterval = 200 * time.Millisecond

func compareCopy(ctx context.Context, prometheus, server *Client, query string, at time.Time) (c Copied, err error) {
	want, err := prometheus.PromQL(ctx, query, at)
	if err != nil {
		return c, err
	}
	got, err := server.PromQL(ctx, query, at)
	if err != nil {
		return c, err
	}
	if len(got) != len(want) {
		return c, fmt.Errorf("%s: the server has %d series, Prometheus %d", query, len(got), len(want))
	}
	found := map[string]*PromSeries{}
	for i := range got {
		found[keyOf(&got[i])] = &got[i]
	}
	for i := range want {
		w, g := &want[i], found[keyOf(&want[i])]
		if g == nil {
			return c, fmt.Errorf("the server lacks %v", w.Metric)
		}
		if err := compareSamples(g.Values, w.Values); err != nil {
			return c, fmt.Errorf("samples of %v: %w", w.Metric, err)
		}
		if err := compareSamples(g.Histograms, w.Histograms); err != nil {
			return c, fmt.Errorf("histograms of %v: %w", w.Metric, err)
		}
		c.Samples, c.Histograms = c.Samples+len(w.Values), c.Histograms+len(w.Histograms)
	}
	c.Series = len(want)
	return c, nil
}

func compareSamples(got, want [][2]any) error {
	for i := range min(len(got), len(want)) {
		if !reflect.DeepEqual(got[i], want[i]) {
			return fmt.Errorf("number %d is %v, and %v in Prometheus", i, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("there are %d, and %d in Prometheus", len(got), len(want))
	}
	return nil
}

func keyOf(s *PromSeries) string {
	text, _ := json.Marshal(s.Metric) // sorted; strings always encode
	return string(text)
}
