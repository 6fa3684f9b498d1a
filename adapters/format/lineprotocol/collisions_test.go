package lineprotocol

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

func TestCollisionsAreCounted(t *testing.T) {
	d := newDecoder(t)
	for _, seed := range testseed.Range(t, 300) {
		random := rand.New(rand.NewPCG(seed, 0))
		var body strings.Builder
		sent, kept := map[[2]int]bool{}, map[[2]int]bool{}
		step := []int{1, 250, 1000, 1001}[seed%4]
		for range random.IntN(60) {
			host, nanos := random.IntN(3), step*random.IntN(40)
			fmt.Fprintf(&body, "m,host=%d a=1,b=2 %d\n", host, 1760000000_000000000+nanos)
			body.WriteString([]string{"", "", "m,host=0 a=1\n", "# note\n"}[random.IntN(4)])
			sent[[2]int{host, nanos}] = true
			kept[[2]int{host, nanos / 1000}] = true
		}
		d.Reset()
		_, got, err := d.Decode(strings.NewReader(body.String()), Options{})
		if want := 2 * (len(sent) - len(kept)); err != nil || got.Collisions != want || len(got.Names) != min(want, 2) {
			t.Fatalf("seed %d: %+v, %v; want %d collisions", seed, got, err, want)
		}
	}
}
