package model

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/golang/snappy"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// The kinds of data besides those of the oracle.
const (
	latency oracle.Kind = "latency" // native histograms; the model has their counts
	untimed oracle.Kind = "logins"  // events that get their timestamps from the cluster
)

// protocol is a way to write, and the kind of data that is written so.
type protocol struct {
	kind              oracle.Kind
	path, contentType string
	unit              time.Duration // of its timestamps
	encode            func(oracle.Kind, []oracle.Sample) string
	apply             func(oracle.Model, oracle.Kind, []oracle.Sample)
}

const (
	jsonType     = "application/json"
	protobufType = "application/x-protobuf"
	otlpPath     = "/v1/metrics"
)

var (
	events       = protocol{oracle.Events, "/metrics", jsonType, time.Microsecond, oracle.NativeJSON, oracle.Model.Add}
	unixEvents   = protocol{oracle.Events, "/metrics", jsonType, time.Microsecond, oracle.UnixJSON, oracle.Model.Add}
	deltas       = protocol{oracle.Deltas, otlpPath, jsonType, time.Millisecond, oracle.OTLPDeltas, oracle.Model.Add}
	lineProtocol = protocol{oracle.Gauge, "/write", "text/plain", time.Microsecond, oracle.Lines, oracle.Model.Replace}
	histograms   = protocol{latency, otlpPath, jsonType, time.Second, encodeHistograms, oracle.Model.Replace}
	remoteWrite  = protocol{
		oracle.Counter, "/api/v1/write", protobufType, time.Millisecond, encodeRemoteWrite, oracle.Model.Replace,
	}

	protocols = []protocol{events, deltas, lineProtocol, histograms, remoteWrite}
)

func encodeRemoteWrite(kind oracle.Kind, samples []oracle.Sample) string {
	field := func(to []byte, number protowire.Number, content []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(to, number, protowire.BytesType), content)
	}
	label := func(name, value string) []byte { return field(field(nil, 1, []byte(name)), 2, []byte(value)) }
	var message []byte
	for _, s := range samples {
		point := protowire.AppendFixed64(protowire.AppendTag(nil, 1, protowire.Fixed64Type), math.Float64bits(s.Value))
		point = protowire.AppendVarint(protowire.AppendTag(point, 2, protowire.VarintType), uint64(s.At.UnixMilli()))
		labels := field(field(nil, 1, label("__name__", string(kind))), 1, label("host", s.Host))
		message = field(message, 1, field(labels, 2, point))
	}
	return string(snappy.Encode(nil, message))
}

// encodeHistograms varies the number of buckets, so that a histogram may replace a larger one.
func encodeHistograms(kind oracle.Kind, samples []oracle.Sample) string {
	var points []string
	for _, s := range samples {
		count := int(s.Value)
		points = append(points, fmt.Sprintf(`{"attributes":[{"key":"host","value":{"stringValue":%q}}],`+
			`"timeUnixNano":"%d","count":"%d","sum":1,"scale":1,"positive":{"bucketCounts":[%s"%d"]}}`,
			s.Host, s.At.UnixNano(), count, strings.Repeat(`"1",`, count%20), count-count%20))
	}
	return fmt.Sprintf(`{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":%q,"exponentialHistogram":`+
		`{"aggregationTemporality":2,"dataPoints":[%s]}}]}]}]}`, kind, strings.Join(points, ","))
}
