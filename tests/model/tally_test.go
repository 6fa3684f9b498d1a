package model

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// tally counts what all runs have done. It is safe for concurrent use.
type tally struct {
	began time.Time
	limit time.Duration // 0: none
	mu    struct {
		sync.Mutex
		runs    int
		elapsed time.Duration
		steps   map[string]int
		panels  struct{ requested, compared, reused int }
	}
}

func newTally(limit time.Duration) *tally {
	t := &tally{began: time.Now(), limit: limit}
	t.mu.steps = map[string]int{}
	return t
}

func (t *tally) isOver() bool { return t.limit > 0 && time.Since(t.began) > t.limit }

func (t *tally) count(step string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.steps[step]++
}

func (t *tally) addRun(elapsed time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.runs++
	t.mu.elapsed += elapsed
}

func (t *tally) addPanels(requested, compared int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.panels.requested += requested
	t.mu.panels.compared += compared
}

func (t *tally) addReused(panels int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.panels.reused += panels
}

func (t *tally) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	line := func(title string, table []row) string {
		var sum int
		var counts []string
		for _, r := range table {
			sum += t.mu.steps[r.name]
			counts = append(counts, fmt.Sprint(r.name, " ", t.mu.steps[r.name]))
		}
		return fmt.Sprintf("\n%d %s: %s", sum, title, strings.Join(counts, ", "))
	}
	return fmt.Sprintf("%d runs of together %.1f minutes", t.mu.runs, t.mu.elapsed.Minutes()) +
		line("operations", operations) + line("faults", faults) + line("reads", readers) + line("checks", checks) +
		fmt.Sprintf("\n%d of %d panels between steps came in time; the step reuse saw %d panels reused",
			t.mu.panels.compared, t.mu.panels.requested, t.mu.panels.reused)
}

const usageInterval = 15 * time.Second

// usage is what a process holds.
type usage struct {
	at                      time.Time
	anonMiB                 int64
	goroutines, descriptors int
}

// growth has the first and the last usage of each process.
type growth map[int]struct{ first, last usage }

func (g growth) sample(w *world) {
	for _, n := range w.soundNodes() {
		if n.Process == nil || time.Since(g[n.Process.PID()].last.at) < usageInterval {
			continue
		}
		pid := n.Process.PID()
		_ = w.attempt(n, func(ctx context.Context, c *node.Client) error { // The next step tries again.
			text, errMetrics := send(ctx, c, http.MethodGet, "/metrics", "")
			memory, errMemory := node.MemoryOf(pid)
			files, errFiles := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
			seen := g[pid]
			seen.last = usage{at: time.Now(), anonMiB: memory.Anon >> 20, descriptors: len(files)}
			_, text, _ = strings.Cut(text, "\ngo_goroutines ")
			_, errScan := fmt.Sscan(text, &seen.last.goroutines)
			if err := cmp.Or(errMetrics, errMemory, errFiles, errScan); err != nil {
				return err
			}
			seen.first = cmp.Or(seen.first, seen.last)
			g[pid] = seen
			return nil
		})
	}
}

func (g growth) String() string {
	var first, last usage
	for _, p := range g {
		if p.last.at.Sub(p.first.at) >= last.at.Sub(first.at) {
			first = p.first
			last = p.last
		}
	}
	return fmt.Sprintf("the longest-lived process in %v: %d to %d MiB, %d to %d goroutines, %d to %d descriptors",
		last.at.Sub(first.at).Round(time.Second), first.anonMiB, last.anonMiB, first.goroutines, last.goroutines,
		first.descriptors, last.descriptors)
}
