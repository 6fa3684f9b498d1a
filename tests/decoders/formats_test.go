package decoders

import (
	"fmt"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/adapters/format/remotewrite"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// format describes the bodies of a decoder of samples.
type format struct {
	name       string
	decoder    func() decoder
	head, tail string
	separators []string // of rows; the first is valid
	cells      []string // of a valid row; # stands for its number
	row        func(cells []string) string
}

// template returns rows that have their cells in place of each %s.
func template(text string) func([]string) string {
	return func(cells []string) string {
		values := make([]any, len(cells))
		for i, cell := range cells {
			values[i] = cell
		}
		return fmt.Sprintf(text, values...)
	}
}

var (
	sampleRow   = template(`{"metric_name":%s,%s:%s,"timestamp":%s,"id":%s,"tags":{"a":"b",%s:%s}}`)
	sampleCells = []string{`"m"`, `"value"`, "1.5", "1700#", `"e#"`, `"host"`, `"h#"`}
	lineRow     = template("%s,a=b,%s=%s %s=%s %s")
	lineCells   = []string{"m", "host", "h#", "value", "1.5", "1700#000000000"}
	inArray     = []string{",", ",\n"}
	onLines     = []string{"\n", " "}
	inMessage   = []string{""}
)

// one is 1.0 in protobuf.
const one = "\x00\x00\x00\x00\x00\x00\xf0\x3f"

var formats = []format{
	{name: "JSON", decoder: objects, head: "[", tail: "]", separators: inArray, cells: sampleCells, row: sampleRow},
	{name: "NDJSON", decoder: objectLines, separators: onLines, cells: sampleCells, row: sampleRow},
	{name: "line protocol", decoder: lines, separators: onLines, cells: lineCells, row: lineRow},
	{
		name: "remote write 1", decoder: func() decoder { return remoteWrite(remotewrite.Version1) },
		separators: inMessage, cells: []string{"__name__", "m", "host", "h#", "\x09" + one, "\x11" + one, "\x78\x05"},
		row: func(c []string) string {
			labels := field(1, field(1, c[0])+field(2, c[1])) + field(1, field(1, c[2])+field(2, c[3]))
			return field(1, labels+field(2, c[4])+field(3, c[5])+field(4, c[6]))
		},
	},
	{
		name: "remote write 2", decoder: func() decoder { return remoteWrite(remotewrite.Version2) },
		head: field(4, "") + field(4, "__name__") + field(4, "m"), separators: inMessage,
		cells: []string{"h#", "\x01\x02\x02\x03", "\x09" + one, "\x78\x05", "\x18\x02"},
		row: func(c []string) string {
			return field(4, c[0]) + field(5, field(1, c[1])+field(2, c[2])+field(3, c[3])+field(5, c[4]))
		},
	},
	{
		name: "OTLP", decoder: openTelemetry, separators: inMessage,
		cells: []string{"m", "host", "h#", "\x21" + one, "\x10\x02"},
		row: func(c []string) string {
			point := field(1, field(7, field(1, c[1])+field(2, field(1, c[2])))+c[3])
			return field(1, field(2, field(2, field(1, c[0])+field(7, point+c[4]))))
		},
	},
	{
		name: "OTLP in JSON", decoder: openTelemetry, separators: inArray,
		head: `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[`, tail: "]}]}]}",
		cells: []string{`"m"`, `"sum"`, "2", "1.5", `"7000#000"`, `"host"`, `"h#"`},
		row: template(`{"name":%s,%s:{"aggregationTemporality":%s,"dataPoints":[{"asDouble":%s,"timeUnixNano":%s,` +
			`"attributes":[{"key":%s,"value":{"stringValue":%s}}]}]}}`),
	},
	{
		name: "native", decoder: nativeImport, head: native.Magic, tail: native.End, separators: inMessage,
		cells: []string{""},
		row: func(c []string) string {
			run := rawdata.Run{Series: must(metric.ParseSeriesKey(`m{a="b"}`)), Times: []int64{1}, Values: []float64{1}}
			return string(native.Append(nil, run)) + c[0]
		},
	},
	{
		name: "CSV file", decoder: files, head: "time,host,value\n", separators: []string{"\n", ","},
		cells: []string{"1700#", "h#", "1.5"}, row: template("%s,%s,%s"),
	},
	{name: "JSON file", decoder: files, head: "[", tail: "]", separators: inArray, cells: sampleCells, row: sampleRow},
	{name: "NDJSON file", decoder: files, separators: onLines, cells: sampleCells, row: sampleRow},
	{
		name: "file of records", decoder: files, head: "[", tail: "]", separators: inArray,
		cells: []string{"1700#", `"host"`, `"h#"`, "1.5"}, row: template(`{"time":%s,%s:%s,"value":%s}`),
	},
	{
		name: "file of series", decoder: files, separators: onLines, cells: []string{`"m"`, `"h#"`, "1.5", "1700#000"},
		row: template(`{"metric":{"__name__":%s,"host":%s},"values":[%s],"timestamps":[%s]}`),
	},
	{name: "line protocol file", decoder: files, separators: onLines, cells: lineCells, row: lineRow},
	{
		name: "Prometheus file", decoder: files, head: "# TYPE m gauge\n", tail: "\n", separators: onLines,
		cells: []string{"m", "host", `"h#"`, "1.5", "1700#000"}, row: template(`%s{a="b",%s=%s} %s %s`),
	},
}
