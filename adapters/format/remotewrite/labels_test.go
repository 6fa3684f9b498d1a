package remotewrite_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/prompb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/raftmetrics/raftmetrics/adapters/format/remotewrite"
)

// TestLabelsInAnyPosition sends the fields of a series in every order, twice, so that the second request finds the
// series by its encoded labels.
func TestLabelsInAnyPosition(t *testing.T) {
	fx := newFixture(t)
	field := func(number protowire.Number, m interface{ Marshal() ([]byte, error) }) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), marshaled(t, m))
	}
	name := field(1, &prompb.Label{Name: "__name__", Value: "up"})
	job := field(1, &prompb.Label{Name: "job", Value: "api"})
	value := field(2, &prompb.Sample{Value: 7, Timestamp: 3})
	id := strings.Repeat("x", 300)
	long := field(1, &prompb.Label{Name: "id", Value: id})
	for _, c := range []struct {
		want   string
		fields [][]byte
	}{
		{"up", [][]byte{name, value}}, // a prefix of the other cases
		{`up{job="api"}`, [][]byte{name, job, value}},
		{`up{job="api"}`, [][]byte{job, name, value}},
		{`up{job="api"}`, [][]byte{name, value, job}},
		{`up{job="api"}`, [][]byte{value, job, name}},
		{`up{id="` + id + `"}`, [][]byte{name, long, value}},
		{`up{id="` + id + `",job="api"}`, [][]byte{name, long, job, value}},
	} {
		series := slices.Concat(c.fields...)
		body := protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), series)
		for range 2 {
			found, err := fx.decode(remotewrite.Version1, body)
			if err != nil || len(found) != 1 || !slices.Equal(found[c.want], []float64{3000, 7}) {
				t.Errorf("%q: found %v, %v, want 7 of %s", series, found, err, c.want)
			}
		}
	}
}
