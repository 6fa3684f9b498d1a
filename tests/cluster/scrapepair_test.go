package cluster

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

var pairFlag = flag.Bool("pair", false,
	"TestScrapesWhileNodesFail has a pair of Prometheus scrape the same targets, breaks one of them whenever it "+
		"breaks a node, and counts what they lack")

// pair is a high-availability pair of Prometheus servers that scrape the same targets.
type pair [2]struct {
	folder, address, config string
	process                 *node.Process
}

func startPair(ctx context.Context, t *testing.T, config string) *pair {
	t.Helper()
	nodetest.NeedPrometheus(t)
	text, err := os.ReadFile(config)
	must(t, err)
	p := &pair{}
	for i := range p {
		p[i].folder = t.TempDir()
		p[i].address, err = fleet.FreeAddress(ctx, fleet.Loopback)
		must(t, err)
		p[i].config = strings.Replace(string(text), "global: {",
			fmt.Sprintf("global: {external_labels: {replica: %q}, ", string(rune('a'+i))), 1)
		p.start(ctx, t, i)
	}
	return p
}

func (p *pair) start(ctx context.Context, t *testing.T, i int) {
	t.Helper()
	p[i].process = nodetest.RunPrometheus(ctx, t, p[i].folder, p[i].address, p[i].config)
}

// fail injects a fault into one of them. It has no links to cut, so it is frozen instead.
func (p *pair) fail(ctx context.Context, t *testing.T, i int, kind string, d time.Duration) {
	t.Helper()
	if kind == "kill" {
		p[i].process.Kill()
		must(t, fleet.Pause(ctx, d/4))
		p.start(ctx, t, i)
		return
	}
	must(t, p[i].process.Signal(syscall.SIGSTOP))
	must(t, fleet.Pause(ctx, d))
	must(t, p[i].process.Signal(syscall.SIGCONT))
}

// check logs what each of them lacks, and in how many intervals of a series both do.
func (p *pair) check(ctx context.Context, t *testing.T, targets int, from, to time.Time) {
	t.Helper()
	held := map[string]bool{}
	first, last := from.UnixMilli()/scrapeEvery.Milliseconds()+1, to.UnixMilli()/scrapeEvery.Milliseconds()
	for i := range p {
		c := node.NewClient("http://"+p[i].address, 1).WithTimeout(healMax)
		defer c.Close()
		sum := count(ctx, t, c, []string{"clock_0", "up"}, targets, from, to, clockMax)
		t.Logf("Prometheus %d: of %d samples due %d missing, %d double", i+1, sum.due, sum.missing, sum.double)
		found, err := c.PromQL(ctx, fmt.Sprintf("clock_0[%ds]", int(time.Since(from).Seconds())+1), time.Now())
		must(t, err)
		for _, s := range found {
			for _, v := range s.Values {
				if slot := millisOf(t, v[0]) / scrapeEvery.Milliseconds(); slot >= first && slot < last {
					held[fmt.Sprint(s.Metric["instance"], slot)] = true
				}
			}
		}
	}
	due := targets * int(last-first)
	t.Logf("both Prometheus together lack %d of %d samples of clock_0", due-len(held), due)
}
