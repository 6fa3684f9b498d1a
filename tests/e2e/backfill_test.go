package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestRepeatedBackfills changes a group and the retention at random, backfills, and does what the command prints.
func TestRepeatedBackfills(t *testing.T) {
	t.Parallel()
	for _, seed := range testseed.Range(t, 2) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			repeatBackfills(t, rand.New(rand.NewPCG(seed, 0)))
		})
	}
}

func repeatBackfills(t *testing.T, random *rand.Rand) {
	t.Helper()
	s := &site{t: t, folder: t.TempDir()}
	s.start("data", "STORAGE=memory")
	var lines strings.Builder
	orders := 0.0
	now := time.Now().Truncate(time.Hour).Unix()
	for shop, gapMax := range []int64{900, 30_000} {
		for at := now - 20*86400; at < now-86400; at += 1 + random.Int64N(gapMax) {
			fmt.Fprintf(&lines, "orders,shop=%d value=1 %d\n", shop, at)
			orders++
		}
	}
	do(t, s.client, http.StatusNoContent, http.MethodPost, "/write?precision=s", lines.String())

	pick := func(options ...string) string { return options[random.IntN(len(options))] }
	backfill := func(group string, days int) {
		file := "groups: [{interval: 1h, " + group + ", rules: [{record: 'orders:1h', expr: 'sum_over_time(" +
			pick("orders", `{__name__=~"order."}`) + "[1h])'}]}]"
		command := fmt.Sprintf("rules set hourly - --history %dd --yes", days)
		printed := s.run(0, command, file)
		t.Logf("%s, %d days: %s", group, days, printed)
		for _, advice := range regexp.MustCompile(`(?m)^  raftmetrics ([^#]*)`).FindAllStringSubmatch(printed, -1) {
			s.run(0, strings.ReplaceAll(advice[1], "'", "")+" --yes", "")
			s.run(0, command, file)
		}
	}
	group := "name: a"
	backfill(group, 21)
	want := do(t, s.client, http.StatusOK, http.MethodGet, "/samples?metric=orders:1h", "").Body
	for line := range strings.Lines(want) {
		var result struct{ Value float64 }
		s.check(json.Unmarshal([]byte(line), &result))
		orders -= result.Value
	}
	if orders != 0 {
		t.Fatalf("the summary lacks %v orders", orders)
	}
	for step := range 15 {
		if random.IntN(2) == 0 {
			group = pick("name: a", "name: a", "name: a", "name: b", "name: a, query_offset: 7m",
				"name: a, query_offset: 1h", "name: c, align_evaluation_time_on_interval: true, query_offset: 1h1ms")
		}
		keep := pick("0", "30d", fmt.Sprint(24*(19-step)-random.IntN(24), "h"))
		s.run(0, "retention set 0 orders="+keep+" --yes", "")
		backfill(group, 10+random.IntN(20))
		if got := do(t, s.client, http.StatusOK, http.MethodGet, "/samples?metric=orders:1h", "").Body; got != want {
			t.Fatalf("with the retention %s, the summary has changed: it has %d results, and had %d",
				keep, strings.Count(got, "\n"), strings.Count(want, "\n"))
		}
	}
}
