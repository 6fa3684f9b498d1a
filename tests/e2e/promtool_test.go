package e2e

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// TestPromtoolQueries runs each of promtool's query types against a node. promtool has no token option, so the token is
// sent as a password.
func TestPromtoolQueries(t *testing.T) {
	t.Parallel()
	promtool := tool.Find(t, "promtool", "prometheus")
	p := start(t, t.TempDir())
	do(t, connect(t, p), 204, "POST", "/write?precision=s",
		"cpu,host=a value=1 1700000000\ncpu,host=b value=2 1700000000\ncpu,host=a value=5 1700000060")
	server := strings.Replace(p.URL, "//", "//anybody:"+node.Token+"@", 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{
			"instant", "--time=1700000060", server, "sort(cpu)",
		}, "cpu{host=\"b\"} => 2 @[1700000060]\ncpu{host=\"a\"} => 5 @[1700000060]"},
		{[]string{
			"range", "--start=1700000000", "--end=1700000060", "--step=1m", server, "sum(cpu)",
		}, "{} =>\n3 @[1700000000]\n7 @[1700000060]"},
		{[]string{
			"series", "--match=cpu", "--start=1700000000", "--end=1700000060", server,
		}, "{__name__=\"cpu\", host=\"a\"}\n{__name__=\"cpu\", host=\"b\"}"},
		{[]string{"labels", "--start=1700000000", "--end=1700000060", server, "host"}, "a\nb"},
	} {
		out, err := exec.CommandContext(ctx, promtool, append([]string{"query"}, c.args...)...).CombinedOutput()
		if got := strings.TrimSpace(string(out)); err != nil || got != c.want {
			t.Errorf("promtool query %s: %v, it printed\n%s\nwant\n%s", c.args[0], err, got, c.want)
		}
	}
}
