package otlp_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// compareWithLibrary checks that u decodes a body to the same messages as proto.Unmarshal, or rejects it too. It
// returns the number of resources that were decoded.
func compareWithLibrary(t *testing.T, u *otlp.Unmarshaler, body []byte) (decoded int) {
	t.Helper()
	library := proto.UnmarshalOptions{DiscardUnknown: true}
	var whole metrics.MetricsData
	isValid := library.Unmarshal(body, &whole) == nil
	repaired := slices.Clone(body)
	err := u.Each(repaired, func(data []byte, got *metrics.ResourceMetrics, err error) {
		want := &metrics.ResourceMetrics{}
		if errWant := library.Unmarshal(data, want); (err == nil) != (errWant == nil) {
			t.Fatalf("%q: error %v, want %v", data, err, errWant)
		}
		if err != nil {
			return
		}
		// Equal takes all NaNs for one value, and their encodings tell them apart.
		encodedGot, _ := proto.Marshal(got)
		encodedWant, _ := proto.Marshal(want)
		if !proto.Equal(got, want) || !bytes.Equal(encodedGot, encodedWant) {
			t.Fatalf("%q: got %v\nwant %v", data, got, want)
		}
		decoded++
	})
	switch {
	case !isValid:
	case !bytes.Equal(repaired, body):
		t.Fatalf("%q is valid, but was changed to %q", body, repaired)
	case err != nil && !errors.Is(err, otlp.ErrTooManyParts) && depthOf(whole.ProtoReflect()) < 100:
		t.Fatalf("%q is valid, but got %v", body, err)
	case err == nil && decoded != len(whole.GetResourceMetrics()):
		t.Fatalf("%q: %d resources, want %d", body, decoded, len(whole.GetResourceMetrics()))
	}
	return decoded
}

// depthOf returns how deeply messages are nested in m.
func depthOf(m protoreflect.Message) (depth int) {
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case field.Message() == nil:
		case field.IsList():
			for i := range value.List().Len() {
				depth = max(depth, 1+depthOf(value.List().Get(i).Message()))
			}
		default:
			depth = max(depth, 1+depthOf(value.Message()))
		}
		return true
	})
	return depth
}

// scramble encodes a message as no usual encoder does: with its fields in any order, some of them repeated, under
// another's number, with padded lengths, or beside unknown ones.
func (g *generator) scramble(of protoreflect.MessageDescriptor, data []byte) []byte {
	var fields [][]byte
	for len(data) > 0 {
		number, kind, n := protowire.ConsumeTag(data)
		size := protowire.ConsumeFieldValue(number, kind, data[n:])
		value := data[n : n+size]
		data = data[n+size:]
		if kind == protowire.BytesType {
			content, _ := protowire.ConsumeBytes(value)
			if inner := of.Fields().ByNumber(number).Message(); inner != nil {
				content = g.scramble(inner, content)
			}
			value = protowire.AppendVarint(nil, uint64(len(content)))
			if g.chance(3) {
				value[len(value)-1] |= 0x80
				value = append(value, 0)
			}
			value = append(value, content...)
		}
		fields = append(fields, append(protowire.AppendTag(nil, number, kind), value...))
		if g.chance(1) {
			number = protowire.Number(1 + g.IntN(12))
		}
		if g.chance(8) {
			fields = append(fields, append(protowire.AppendTag(nil, number, kind), value...))
		}
	}
	if g.chance(10) {
		tag := func(kind protowire.Type) string {
			return string(protowire.AppendTag(nil, pick[protowire.Number](g, 1, 2, 3, 4, 5, 6, 7, 8, 99), kind))
		}
		fields = append(fields, []byte(pick(g,
			tag(protowire.VarintType)+"\x82\x80\x80\x80\x10", tag(protowire.Fixed32Type)+"abcd",
			tag(protowire.Fixed64Type)+"abcdefgh", tag(protowire.BytesType)+"\x00", "\x2b\x08\x01\x2c")))
	}
	if g.chance(30) {
		g.Shuffle(len(fields), func(i, j int) { fields[i], fields[j] = fields[j], fields[i] })
	}
	return slices.Concat(fields...)
}

// bodies returns a request as usual, scrambled, and with a damaged byte.
func (g *generator) bodies(tb testing.TB) [][]byte {
	tb.Helper()
	message := g.message()
	for _, r := range message.GetResourceMetrics() { // around the length at which lengths take two bytes
		r.Resource.Attributes = append(r.Resource.Attributes, &common.KeyValue{Key: "long", Value: &common.AnyValue{
			Value: &common.AnyValue_StringValue{StringValue: strings.Repeat("é", 55+g.IntN(12)) + g.text()},
		}})
	}
	usual, err := proto.Marshal(message)
	if err != nil {
		tb.Fatal(err)
	}
	damaged := slices.Clone(usual)
	if len(damaged) > 0 {
		damaged[g.IntN(len(damaged))] ^= 1 << g.IntN(8)
	}
	return [][]byte{usual, g.scramble(message.ProtoReflect().Descriptor(), usual), damaged}
}

func TestUnmarshalsAsTheLibraryDoes(t *testing.T) {
	var u otlp.Unmarshaler
	var decoded [3]int
	seeds := testseed.Range(t, 1000)
	for _, seed := range seeds {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
		for kind, body := range g.bodies(t) {
			decoded[kind] += compareWithLibrary(t, &u, body)
		}
	}
	if slices.Min(decoded[:]) < len(seeds)/4 {
		t.Errorf("%v resources of each kind were compared, want more", decoded)
	}
}

// TestLargeResourceIsUnmarshaled has more points than the memory that is kept for them.
func TestLargeResourceIsUnmarshaled(t *testing.T) {
	g := &generator{Rand: rand.New(rand.NewPCG(testseed.Get(t), 0))}
	gauge := &metrics.Gauge{}
	for range 20_000 {
		gauge.DataPoints = append(gauge.DataPoints, &metrics.NumberDataPoint{
			TimeUnixNano: g.at(), Attributes: g.attributes(2, 0, "a", "b"),
		})
	}
	body, err := proto.Marshal(&metrics.MetricsData{ResourceMetrics: []*metrics.ResourceMetrics{
		{
			ScopeMetrics: []*metrics.ScopeMetrics{
				{Metrics: []*metrics.Metric{{Data: &metrics.Metric_Gauge{Gauge: gauge}}}},
			},
		},
	}})
	if err != nil {
		t.Fatal(err)
	}
	if decoded := compareWithLibrary(t, &otlp.Unmarshaler{}, slices.Concat(body, body)); decoded != 2 {
		t.Errorf("%d resources, want 2", decoded)
	}
}

func FuzzUnmarshal(f *testing.F) {
	for seed := range uint64(10) {
		for _, body := range (&generator{Rand: rand.New(rand.NewPCG(seed, 0))}).bodies(f) {
			f.Add(body)
		}
	}
	var u otlp.Unmarshaler
	f.Fuzz(func(t *testing.T, body []byte) { compareWithLibrary(t, &u, body) })
}
