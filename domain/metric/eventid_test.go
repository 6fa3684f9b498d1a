package metric_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const uuid = "0192f3a4-5b6c-7d8e-9fa0-b1c2d3e4f506"

func TestEventIDsKeepTheirText(t *testing.T) {
	t.Parallel()
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	texts := []string{uuid, strings.ToUpper(uuid), "größe 1", strings.Repeat("é", metric.EventIDBytesMax/2)}
	for range 2000 {
		changed := []byte(uuid)
		changed[random.IntN(len(uuid))] = byte(' ' + random.IntN('~'-' '))
		texts = append(texts, string(changed), strings.Repeat(uuid, 4)[:1+random.IntN(metric.EventIDBytesMax)])
	}
	var reader metric.EventIDReader
	for _, text := range texts {
		id, err := metric.NewEventID([]byte(text))
		for _, value := range metric.AppendEventID(nil, id) {
			if _, isNumber := reader.Read(value); isNumber || metric.IsFinite(value) {
				t.Fatalf("a part of %q is taken for a number", text)
			}
		}
		if got, _ := reader.Read(5); err != nil || got != id || got.String() != text {
			t.Fatalf("read %q, %v, want %q", got, err, text)
		}
		if next, _ := reader.Read(6); next.String() != "" {
			t.Fatalf("the next sample has the ID %q", next)
		}
	}
}

func TestStoredFormOfEventIDs(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"a1": "\x02a1", uuid: "\xff\x01\x92\xf3\xa4\x5b\x6c\x7d\x8e\x9f\xa0\xb1\xc2\xd3\xe4\xf5\x06",
		"": "", "a\n": "", "\xff": "", strings.Repeat("a", metric.EventIDBytesMax+1): "",
	} {
		id, err := metric.NewEventID([]byte(text))
		if id.Packed() != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v, want %q", text, id.Packed(), err, want)
		}
		if want != "" && !metric.UnpackEventID([]byte(want[:len(want)-1])).IsZero() {
			t.Errorf("%q is read without its last byte", text)
		}
	}
}
