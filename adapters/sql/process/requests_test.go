package process_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/tests/support/mutate"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

func TestComputedArgumentsAreBounded(t *testing.T) {
	tier.Slow(t)
	f := func(text, want string) {
		t.Helper()
		var got string
		var err error
		allocated := mutate.Allocated(func() { got, err = run(t.Context(), t, source{}, text, statement.CSV) })
		if err != nil {
			got = err.Error()
		}
		// Under the race detector, sync.Pool drops a quarter of its buffers.
		if !strings.Contains(got, want) || len(got) > 4<<10 || (allocated > 48<<20 && !tier.HasRaceDetector()) {
			t.Errorf("%.100s: %.200s in %d bytes after %d MiB, want %q", text, got, len(got), allocated>>20, want)
		}
	}
	f(`FROM aggregate('cpu', agg := 'count',
		"tag.host" := list_transform(range(99998), lambda i: md5(i::TEXT)) || ['a', 'b'])`, "count\n12\n")
	f("FROM aggregate('cpu', group_by := repeat(',', 6000000))", "exceed 16 MiB")
	f("FROM aggregate('cpu', group_by := repeat(',', 2000000))", "group_by: is 2000000 bytes long")
	f(`FROM aggregate('cpu', "match.host" := repeat('a|', 2000000))`, "too many alternatives")
	f(`FROM aggregate('cpu', "match.a" := repeat('\pL', 2000), "match.b" := repeat('\pL', 2000))`, "Unicode classes")
	f("SELECT error(repeat('x', 3000000) || 'end')", "xxend")

	var hosts []string
	for i := range 300 {
		hosts = append(hosts, fmt.Sprintf("repeat('x', 8000) || '%d'", i))
	}
	f("FROM cpu WHERE host IN ("+strings.Join(hosts, ",")+")", "exceed 2 MiB")
}
