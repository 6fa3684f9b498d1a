package lineprotocol

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

func TestCollisionsAreCountedAndKept(t *testing.T) {
	d := newDecoder(t)
	for _, seed := range testseed.Range(t, 300) {
		random := rand.New(rand.NewPCG(seed, 0))
		var body strings.Builder
		sent, micros := map[[2]int]float64{}, map[[2]int]bool{} // by host and time
		step := []int{1, 250, 1000, 1001}[seed%4]
		for line := range random.IntN(60) {
			host, nanos := random.IntN(3), step*random.IntN(40)
			fmt.Fprintf(&body, "m,host=%d a=%d,b=-1 %d\n", host, line, 1760000000_000000000+nanos)
			body.WriteString([]string{"", "", "m,host=0 b=-1\n", "# note\n"}[random.IntN(4)])
			sent[[2]int{host, nanos}] = float64(line)
			micros[[2]int{host, nanos / 1000}] = true
		}
		d.Reset()
		_, got, err := d.Decode(strings.NewReader(body.String()), Options{})
		if want := 2 * (len(sent) - len(micros)); err != nil || got.Collisions != want {
			t.Fatalf("seed %d: %+v, %v; want %d collisions", seed, got, err, want)
		}
		if got.Collisions == 0 {
			continue
		}
		kept, err := d.KeepCollisions(1770000000_000000)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if got, want := valuesOfTies(t, kept, "m_a"), slices.Sorted(maps.Values(sent)); !slices.Equal(got, want) {
			t.Fatalf("seed %d: the values %v are kept, want %v", seed, got, want)
		}
	}
}

// valuesOfTies returns the sorted values of a metric, and checks that the batch suits write.KeepTies.
func valuesOfTies(t *testing.T, batch []metric.Observation, name string) (values []float64) {
	t.Helper()
	seen, last := map[string]bool{}, ""
	for _, o := range batch {
		slot := o.Series().Key() + " " + o.At(0).Timestamp().String()
		if !o.Timed() || (seen[slot] && slot != last) {
			t.Fatalf("%s has no timestamp, or is not beside its ties", slot)
		}
		seen[slot] = true
		last = slot
		if o.Series().Name().String() == name {
			values = append(values, o.At(0).Value())
		}
	}
	slices.Sort(values)
	return values
}
