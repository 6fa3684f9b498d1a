package main

import (
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/klauspost/compress/s2"
	"google.golang.org/protobuf/encoding/protowire"
)

// oversizedRequests are within the limits on bodies, but would take gigabytes or minutes to decode.
func oversizedRequests() []repeated {
	const pause, protobuf = 15 * time.Second, "application/x-protobuf"
	field := func(number protowire.Number, content string) string {
		return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), content))
	}
	otlp := func(name, contentType, body string) repeated {
		var compressed strings.Builder
		z, _ := gzip.NewWriterLevel(&compressed, gzip.BestSpeed)
		_, _ = io.WriteString(z, body) // writing to memory cannot fail
		_ = z.Close()
		header := map[string]string{"Content-Type": contentType, "Content-Encoding": "gzip"}
		return repeated{name: name, path: "/v1/metrics", body: compressed.String(), header: header, pause: pause}
	}
	export := func(data string) string { return field(1, field(2, field(2, field(1, "m")+data))) }
	at := string(protowire.AppendFixed64([]byte{3<<3 | 1}, uint64(time.Now().UnixNano())))
	value := string(protowire.AppendFixed64([]byte{4<<3 | 1}, 0))
	buckets := strings.Repeat("\x01", 60_000_000)
	var attributes strings.Builder
	for i := range 150_000 {
		attributes.WriteString(field(7, field(1, fmt.Sprint("k", i))+field(2, field(1, "v"))))
	}
	histogram := field(1, field(1, field(1, "__name__")+field(2, "m"))+field(4, field(12, buckets)))
	return []repeated{
		otlp("OTLP buckets", protobuf, export(field(10, "\x10\x02"+field(1, at+field(8, field(2, buckets)))))),
		otlp("OTLP attributes", protobuf, export(field(5, field(1, at+value+attributes.String())))),
		otlp("OTLP JSON", "application/json", `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"m",`+
			`"histogram":{"dataPoints":[{"bucketCounts":[`+strings.Repeat("1,", 30_000_000)+`1]}]}}]}]}]}`),
		{
			name: "remote write buckets", path: "/api/v1/write", pause: pause,
			body: string(s2.EncodeSnappy(nil, []byte(histogram))),
		},
		{
			name: "PromQL in SQL", path: "/sql", pause: pause,
			body: `FROM promql('up{' || repeat('a="b",', 5000000) || '}')`,
		},
		{
			name: "ruler group", path: "/config/v1/rules/large", pause: pause,
			body: "name: g\nrules: [" + strings.Repeat("{},", 2_600_000) + "]",
		},
	}
}
