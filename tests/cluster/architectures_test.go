package cluster

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

var foreignFlag = flag.String("foreign", "", "the server for another architecture, which this machine can execute")

// awkwardValues draw, by series, the values whose arithmetic or conversion to an integer can depend on the CPU.
var awkwardValues = []func(*rand.Rand) float64{
	func(r *rand.Rand) float64 { return 1<<40 + float64(r.IntN(5)) }, // large beside their spread
	func(r *rand.Rand) float64 { return float64(r.IntN(1e6)) / 100 },
	func(r *rand.Rand) float64 { return r.NormFloat64() },
	func(r *rand.Rand) float64 { return math.Ldexp(float64(r.IntN(5)-2), 50+r.IntN(16)) },       // around 2^63
	func(r *rand.Rand) float64 { return math.Float64frombits(r.Uint64N(4) | r.Uint64N(2)<<63) }, // ±0 and subnormal
	func(r *rand.Rand) float64 { return math.Ldexp(r.NormFloat64(), r.IntN(2000)-1000) },
}

// TestMixedArchitectures expects equal replicas in a cluster of two architectures: in memory, in files, and after two
// nodes have exchanged their programs.
func TestMixedArchitectures(t *testing.T) {
	if *foreignFlag == "" {
		t.Skip("needs -foreign: .ci/long arm64 runs it")
	}
	f := prepare(t, 2, "STORAGE=duckdb", "SHARDS=3", "RAFTMETRICS_TEST_SEAL_BYTES=4096")
	foreign, native := f.Node("w1"), f.Node("w2")
	foreign.Binary = *foreignFlag
	must(t, f.Start(t.Context()))
	awaitWhole(t, f)
	recordNaNs(t, foreign)
	written := make([][]float64, len(awkwardValues))
	for day := range sealedDays {
		writeAwkward(t, f.Nodes[day%len(f.Nodes)], day, written)
		verify(t, native)
		insist(t, native, http.MethodPost, "/cluster/flush", "")
	}
	verify(t, native)
	if len(files(t, foreign, "shards/*/*.sealed")) == 0 {
		t.Error("the foreign node has sealed nothing")
	}

	foreign.Kill()
	native.Kill()
	foreign, native = native, foreign
	foreign.Binary = *foreignFlag
	native.Binary = ""
	must(t, foreign.Launch(t.Context()))
	must(t, native.Restart(t.Context()))
	must(t, foreign.AwaitReady(t.Context()))
	writeAwkward(t, foreign, sealedDays, written)
	awaitWhole(t, f)
	verify(t, native)

	// Without a network, each node can only read its own replicas.
	for _, n := range f.Nodes {
		f.CutOff(n)
	}
	for _, n := range f.Nodes {
		for series, values := range written {
			checkAwkward(t, n, series, values)
		}
	}
}

// insist repeats an idempotent request, because emulated code is slow when it runs for the first time.
func insist(t *testing.T, n *fleet.Node, method, path, body string) string {
	t.Helper()
	var response node.Response
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) (err error) {
		response, err = n.Client.WithTimeout(healMax).Do(ctx, method, path, body)
		if err == nil && response.Status >= http.StatusMultipleChoices {
			err = &node.StatusError{Request: n.Name + ": " + path, Response: response}
		}
		return err
	}))
	return response.Body
}

// recordNaNs has rules compute NaN, whose sign depends on the CPU. The groups spread over the shards' leaders.
func recordNaNs(t *testing.T, n *fleet.Node) {
	t.Helper()
	const groups = 12
	var rules strings.Builder
	rules.WriteString("groups:\n")
	for i := range groups {
		fmt.Fprintf(&rules, "- {name: g%d, interval: 10s, rules: [{record: undefined, expr: 'vector(0) / 0', "+
			"labels: {group: g%[1]d}}]}\n", i)
	}
	insist(t, n, http.MethodPut, "/rules/undefined", rules.String())
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
		found, err := n.Client.PromQL(ctx, "undefined != undefined", time.Now())
		if err == nil && len(found) != groups {
			err = fmt.Errorf("%d series are NaN, want %d", len(found), groups)
		}
		return err
	}))
	insist(t, n, http.MethodDelete, "/rules/undefined", "")
}

// writeAwkward writes a day of each series, and appends its values to written. The day is the seed.
func writeAwkward(t *testing.T, n *fleet.Node, day int, written [][]float64) {
	t.Helper()
	random := rand.New(rand.NewPCG(uint64(day), 0))
	var lines strings.Builder
	for series, draw := range awkwardValues {
		for second := range int64(500) {
			value := draw(random)
			written[series] = append(written[series], value)
			fmt.Fprintf(&lines, "awkward,series=%d value=%g %d\n", series, value, agedDay(day).Unix()+second)
		}
	}
	insist(t, n, http.MethodPost, "/write?precision=s", lines.String())
}

// checkAwkward compares the samples of a series in a node's own replica, and the standard deviation of the first.
func checkAwkward(t *testing.T, n *fleet.Node, series int, want []float64) {
	t.Helper()
	selection := "?metric=awkward&level=none&tag.series=" + strconv.Itoa(series)
	var got []float64
	for line := range strings.Lines(insist(t, n, http.MethodGet, "/samples"+selection, "")) {
		var sample struct{ Value float64 }
		must(t, json.Unmarshal([]byte(line), &sample))
		got = append(got, sample.Value)
	}
	if !slices.Equal(got, want) {
		t.Errorf(
			"%s returns %d samples of series %d, which differ from the %d written",
			n.Name,
			len(got),
			series,
			len(want),
		)
	}
	if series != 0 {
		return
	}
	var sum, squares float64 // of small integers, and so exact
	for _, value := range want {
		sum += value - want[0]
		squares += (value - want[0]) * (value - want[0])
	}
	count := float64(len(want))
	stddev := math.Sqrt(squares*count-sum*sum) / count
	var result struct{ Aggregations struct{ Stddev float64 } }
	must(t, json.Unmarshal([]byte(insist(t, n, http.MethodGet, "/aggregate"+selection+"&agg=stddev", "")), &result))
	if got := result.Aggregations.Stddev; math.Abs(got-stddev) > 1e-5 {
		t.Errorf("%s computes the standard deviation %v, want %v", n.Name, got, stddev)
	}
}
