package lineprotocol

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/tests/support/cputime"
)

const benchSamples = 10_000

var benchFields = [...]string{
	"usage_user", "usage_system", "usage_idle", "usage_nice", "usage_iowait",
	"usage_irq", "usage_softirq", "usage_steal", "usage_guest", "usage_guest_nice",
}

// benchBody returns a batch of samples of 1,000 series, with two decimals and the given number of fields per line.
func benchBody(fields, stepNanos int) []byte {
	var b bytes.Buffer
	for line := range benchSamples / fields {
		fmt.Fprintf(&b, "cpu,host=host_%d,region=eu-west-1", line%100)
		for f := range fields {
			separator := byte(',')
			if f == 0 {
				separator = ' '
			}
			fmt.Fprintf(&b, "%c%s=%d.%02d", separator, benchFields[(line/100+f)%len(benchFields)], line%100,
				(line+f)%97)
		}
		fmt.Fprintf(&b, " 17225136%02d%09d\n", line%60, line*stepNanos)
	}
	return b.Bytes()
}

func BenchmarkDecode(b *testing.B) {
	for _, c := range []struct{ fields, stepNanos int }{{1, 0}, {10, 0}, {1, 1237}, {10, 1237}} {
		b.Run(fmt.Sprintf("fields=%d,nanoseconds=%t", c.fields, c.stepNanos > 0), func(b *testing.B) {
			cache, err := NewCache(seriescache.Config{})
			if err != nil {
				b.Fatal(err)
			}
			body, d := benchBody(c.fields, c.stepNanos), NewDecoder(cache, nil)
			b.SetBytes(int64(len(body)))
			b.ReportAllocs()
			var reader bytes.Reader
			before := cputime.Used(b)
			for b.Loop() {
				d.Reset()
				reader.Reset(body)
				if _, _, err := d.Decode(&reader, Options{}); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64((cputime.Used(b)-before).Nanoseconds())/float64(b.N)/benchSamples, "cpu-ns/sample")
		})
	}
}

// BenchmarkDecodeUnknown decodes series that no decoder has seen.
func BenchmarkDecodeUnknown(b *testing.B) {
	var body bytes.Buffer
	for line := range benchSamples / len(benchFields) {
		fmt.Fprintf(&body, "cpu,host=host_%d,region=eu-west-1", line)
		for f, name := range benchFields {
			fmt.Fprintf(&body, "%c%s=%d.%02d", " ,,,,,,,,,"[f], name, line%100, (line+f)%97)
		}
		fmt.Fprintf(&body, " 17225136%02d000000000\n", line%60)
	}
	b.ReportAllocs()
	before := cputime.Used(b)
	for b.Loop() {
		if _, _, err := newDecoder(b).Decode(bytes.NewReader(body.Bytes()), Options{}); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64((cputime.Used(b)-before).Nanoseconds())/float64(b.N)/benchSamples, "cpu-ns/sample")
}
