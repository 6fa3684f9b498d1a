package otlp_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/config"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// nest wraps content in length-delimited fields, the outermost first.
func nest(content string, numbers ...protowire.Number) string {
	for _, n := range slices.Backward(numbers) {
		content = string(protowire.AppendString(protowire.AppendTag(nil, n, protowire.BytesType), content))
	}
	return content
}

func keyValue(key, value string) string { return nest(key, 1) + nest(value, 2, 1) }

// gaugeOf returns a request with the encoded data points of a gauge.
func gaugeOf(job, name, points string) string {
	return nest(nest(keyValue("service.name", job), 1, 1)+nest(nest(name, 1)+nest(points, 5), 2, 2), 1)
}

// allocated decodes a body and returns the bytes that the process allocated meanwhile.
func (fx *fixture) allocated(body []byte, asJSON bool) (uint64, error) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := fx.decode(body, asJSON)
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc, err
}

func TestOversizedBodiesAreRejectedCheaply(t *testing.T) {
	f := func(name, body string, mebibytes uint64) {
		t.Helper()
		fx := newFixture(t)
		bytes, err := fx.allocated([]byte(body), body[0] == '{')
		if (err == nil && fx.batch.RejectedUnits() == 0) || bytes > mebibytes<<20 {
			t.Errorf("%s: %v after %d MiB, want a rejection within %d MiB", name, err, bytes>>20, mebibytes)
		}
	}
	exponential := func(point string) string { return nest(nest("m", 1)+nest("\x10\x02"+nest(point, 1), 10), 1, 2, 2) }
	f("packed buckets", exponential(nest(strings.Repeat("\x01", otlp.NumbersMax+1), 8, 2)), 1)
	f("buckets in pieces", exponential(strings.Repeat(nest("\x01", 8, 2), 100_000)), 1)
	f("sparse buckets", exponential(nest(strings.Repeat("\x01\x00", 500_000), 8, 2)), 24)
	f("a list of strings", nest(strings.Repeat(nest("", 3), otlp.PartsMax), 1, 1, 3), 1)
	f("numbers as resources", `{"resourceMetrics":[1`+strings.Repeat(",1", otlp.PartsMax)+`]}`, 1)
	f("numbers in JSON", string(requestOf(ofHost("a",
		`"histogram":{"dataPoints":[{"bucketCounts":[1`+strings.Repeat(",1", otlp.NumbersMax)+`]}]}`))), 1)
	f("equal attributes", gaugeOf("a", "m", nest(strings.Repeat(nest(keyValue("k", "value"), 7), 30_000), 1)), 32)
	f("a long label on many points", gaugeOf(strings.Repeat("a", 1<<20), "m", strings.Repeat(nest("", 1), 1000)), 8)
	var wide strings.Builder
	for i := range 600 {
		wide.WriteString(nest(keyValue(fmt.Sprint("k", i), "v"), 9))
	}
	zeros := strings.Repeat("\x00", 8*1000)
	f("many labels on many buckets",
		nest(nest("m", 1)+nest("\x10\x02"+nest(wide.String()+nest(zeros, 6)+nest(zeros, 7), 1), 9), 1, 2, 2), 4)
	f("a long name", gaugeOf("a", strings.Repeat("a.", 1<<20), nest("", 1)), 8)
	f("a list that grows as JSON",
		gaugeOf("a", "m", nest(nest("k", 1)+nest(strings.Repeat("\x01", 8<<20), 2, 5, 1, 1), 1, 7)), 24)
}

// TestMutatedBodies checks that damaged requests cause no panic, and no allocation out of proportion.
func TestMutatedBodies(t *testing.T) {
	mutations := testseed.Cases(t, 1000)
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	var data metrics.MetricsData
	if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal([]byte(exported), &data); err != nil {
		t.Fatal(err)
	}
	binary, err := proto.Marshal(&data)
	if err != nil {
		t.Fatal(err)
	}
	pieces := []string{"\xff\xff\xff\xff\x07", "\xff\x7f", "\x00", "\x01", "9", "-", `\ud800`, `\`, "[", "e9"}
	fx := newFixture(t)
	fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig})
	for _, valid := range [][]byte{binary, []byte(exported)} {
		accepted := 0
		for range mutations {
			body := slices.Clone(valid)
			for range 1 + r.IntN(3) {
				switch rest := body[r.IntN(len(body)):]; r.IntN(3) {
				case 0:
					rest[0] ^= 1 << r.IntN(8)
				case 1:
					copy(rest, pieces[r.IntN(len(pieces))])
				default:
					copy(rest[:min(len(rest), 8)], valid[r.IntN(len(valid)):])
				}
			}
			bytes, err := fx.allocated(slices.Clone(body), valid[0] == '{')
			if bytes > 4<<20 {
				t.Fatalf("%q allocated %d bytes", body, bytes)
			}
			if err == nil {
				accepted++
			}
		}
		if accepted < mutations/20 {
			t.Errorf("only %d of %d bodies reached the translation", accepted, mutations)
		}
	}
}

func TestInvalidTextIsReplaced(t *testing.T) {
	fx := newFixture(t)
	f := func(body string, rejected int, want ...string) {
		t.Helper()
		err := fx.decode([]byte(body), body[0] == '{')
		if err != nil || !fx.decoder.Repaired() || fx.batch.RejectedUnits() != rejected {
			t.Errorf("%q: %v, %d rejected, repaired: %v", body, err, fx.batch.RejectedUnits(), fx.decoder.Repaired())
		}
		for _, key := range want {
			if _, ok := fx.numbers[key+" 7200"]; !ok {
				t.Errorf("%q: %v, want %s", body, fx.numbers, key)
			}
		}
	}
	const asInt = "\x31\x00\x00\x00\x00\x00\x00\x00\x00"
	point := func(value string) string { return nest(nest(keyValue("k", value), 7)+asInt, 1) }
	f(gaugeOf("a\xff", "m", point("caf\xe9"))+gaugeOf("b", "m", point("café")), 0,
		`m{job="a?",k="caf?"}`, `m{job="b",k="café"}`)
	f(gaugeOf("a", "m", point("caf\xe9")+point("caf\xe8")), 1, `m{job="a",k="caf?"}`)
	const gauge = `"gauge":{"dataPoints":[{"attributes":[{"key":"k","value":{"stringValue":"%s"}}],"asInt":0}]}`
	const high, low = `\ud83d`, `\ude00`
	for text, want := range map[string]string{
		"caf\xe9": "caf?", high + low + high: "😀?", low + `\\ud83d`: `?\\ud83d`,
	} {
		f(string(requestOf(ofHost("a", fmt.Sprintf(gauge, text)))), 0, `m{k="`+want+`"}`)
	}
}

// budget is the number of free bytes.
type budget int64

var errNoMemory = errors.New("no memory")

func (b *budget) Borrow(bytes int64) (func(), error) {
	if budget(bytes) > *b {
		return nil, errNoMemory
	}
	*b -= budget(bytes)
	return func() { *b += budget(bytes) }, nil
}

func TestDecodingIsCharged(t *testing.T) {
	const size = 1 << 20
	f := func(body string, want error) {
		t.Helper()
		free := budget(size)
		fx := newFixture(t)
		fx.decoder.Configure(otlp.Options{Translation: config.DefaultOTLPConfig, Memory: &free})
		if bytes, err := fx.allocated([]byte(body), body[0] == '{'); !errors.Is(err, want) || free != size ||
			bytes > size {
			t.Errorf("%v after %d bytes, %d free; want %v within %d, all free", err, bytes, free, want, size)
		}
	}
	f(gaugeOf("a", "m", nest("", 1)), nil)
	f(gaugeOf("a", "m", strings.Repeat(nest("", 1), 20_000)), errNoMemory)
	f(string(requestOf(ofHost("a", `"gauge":{"dataPoints":[{}`+strings.Repeat(",{}", 20_000)+`]}`))), errNoMemory)
}
