package e2e

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestQueryInTerminal draws signals whose true values are known.
func TestQueryInTerminal(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	now := time.Now().Unix()
	var lines strings.Builder
	for at := now - 3600; at <= now; at += 60 {
		fmt.Fprintf(&lines, "requests_total value=%d %d\n", 10*(at-now+3600), at)
	}
	for i := range 6000 {
		fmt.Fprintf(&lines, "cents,customer=c%d value=%[1]d %d\n", i, now-60-int64(i)*90)
	}
	fmt.Fprintln(&lines, "watts value=50", now-7200)
	do(t, connect(t, p), http.StatusNoContent, http.MethodPost, "/write?precision=s", lines.String())

	f := func(line, want string) string {
		t.Helper()
		code, text := open(t, []string{"RAFTMETRICS_SERVER=" + p.URL}, strings.Fields("query "+line)...).end()
		if code != 0 || !regexp.MustCompile("(?s)"+want).MatchString(text) {
			t.Errorf("%s: exit code %d, want 0 and %q in\n%s", line, code, want, text)
		}
		return text
	}
	rate := f("requests_total --agg rate --since 10m", `[┤┼].*windows of 15s.*RATE\n +10\n$`)
	for _, label := range regexp.MustCompile(`(\S+) *[┤┼]`).FindAllStringSubmatch(rate, -1) {
		if label[1] != "10" {
			t.Errorf("the axis has %s, want only 10 in\n%s", label[1], rate)
		}
	}
	f("cents --agg sum --by customer --top 10 --since 7d", `SUM\nc5999 +5999\n(c\d+ +\d+\n){8}c5990 +5990\n$`)
	f("cents --agg sum --by customer --bottom 2 --since 7d --fill 0", `■ c0 +■ c1\n.*SUM\nc0 +0\nc1 +1\n$`)
	f("watts --agg time_avg,integral --since 1h --hold forever", `50 *[┤┼].*INTEGRAL\n +50 +180000\n$`)
	f("watts --agg count,duration --since 3h --hold 15m", `DURATION\n +1 +900\n`)
	f("requests_total --agg count --window 1w --since 2h", `^START +COUNT +NOTE\n.* partial\n`)
}
