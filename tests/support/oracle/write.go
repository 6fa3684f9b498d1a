package oracle

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// Write stores samples by the protocol that is usual for their kind.
func Write(ctx context.Context, c *node.Client, kind Kind, samples []Sample) (err error) {
	switch kind {
	case Events:
		_, err = post(ctx, c, "/metrics", "application/json", NativeJSON(kind, samples))
	case Deltas:
		_, err = post(ctx, c, "/v1/metrics", "application/json", OTLPDeltas(kind, samples))
	default:
		_, err = post(ctx, c, "/write", "text/plain", Lines(kind, samples))
	}
	return err
}

// Replace stores samples in the place of those with their series and timestamp.
func Replace(ctx context.Context, c *node.Client, kind Kind, samples []Sample) error {
	_, err := post(ctx, c, "/metrics?replace=true", "application/json", NativeJSON(kind, samples))
	return err
}

// OTLPDeltas encodes samples as a monotonic sum with delta temporality, in JSON.
func OTLPDeltas(kind Kind, samples []Sample) string {
	points := join(samples, ",", func(s Sample) string {
		return fmt.Sprintf(`{"attributes":[{"key":"host","value":{"stringValue":%q}}],"asDouble":%v,`+
			`"startTimeUnixNano":"%[3]d","timeUnixNano":"%[3]d"}`, s.Host, s.Value, s.At.UnixNano())
	})
	return fmt.Sprintf(`{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":%q,"sum":{"aggregationTemporality":1,`+
		`"isMonotonic":true,"dataPoints":[%s]}}]}]}]}`, kind, points)
}

// Lines encodes samples in line protocol.
func Lines(kind Kind, samples []Sample) string {
	return join(samples, "\n", func(s Sample) string {
		return fmt.Sprintf("%s,host=%s value=%v %d", kind, s.Host, s.Value, s.At.UnixNano())
	})
}

// NativeJSON encodes samples for POST /metrics.
func NativeJSON(kind Kind, samples []Sample) string {
	return "[" + join(samples, ",", func(s Sample) string {
		id := ""
		if s.ID != "" {
			id = fmt.Sprintf(`,"id":%q`, s.ID)
		}
		return fmt.Sprintf(`{"metric_name":%q,"tags":{"host":%q},"value":%v,"timestamp":%q%s}`,
			kind, s.Host, s.Value, s.At.Format(time.RFC3339Nano), id)
	}) + "]"
}

// UnixJSON is NativeJSON with Unix times, and a tag that is not set.
func UnixJSON(kind Kind, samples []Sample) string {
	spellings := []string{`"tags":{`, `"tags":{"region":null,`}
	for _, s := range samples {
		spellings = append(spellings, `"`+s.At.Format(time.RFC3339Nano)+`"`,
			fmt.Sprintf("%d.%09d", s.At.Unix(), s.At.Nanosecond()))
	}
	return strings.NewReplacer(spellings...).Replace(NativeJSON(kind, samples))
}

func join(samples []Sample, separator string, format func(Sample) string) string {
	parts := make([]string, len(samples))
	for i, s := range samples {
		parts[i] = format(s)
	}
	return strings.Join(parts, separator)
}

func post(ctx context.Context, c *node.Client, path, contentType, body string) (string, error) {
	response, err := c.Do(ctx, http.MethodPost, path, body, "Content-Type", contentType)
	if err == nil && response.Status >= http.StatusMultipleChoices {
		err = &node.StatusError{Request: "POST " + path, Response: response}
	}
	return response.Body, err
}
