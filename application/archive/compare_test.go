package archive

import (
	"hash/maphash"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

func TestDigestLinksValuesToTheirIDs(t *testing.T) {
	seed := maphash.MakeSeed()
	sum := func(first, second string) uint64 {
		d := digest{seed: seed}
		for i, id := range []string{first, second} {
			for _, value := range append(metric.AppendEventID(nil, must(metric.NewEventID([]byte(id)))), float64(i)) {
				d.addOne(1, 1, value)
			}
		}
		return d.sum
	}
	if sum("a", "b") == sum("b", "a") {
		t.Error("events whose values are exchanged have the same digest")
	}
}
