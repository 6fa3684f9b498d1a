package model

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

const (
	repairDays, repairSeries, repairPoints = 20, 200, 100
	foreverDays                            = 365
	// trimWatch is how long nothing may expire while nodes are over the limit. They check it every two seconds.
	trimWatch = 6 * time.Second
)

// TestRepairsUnderSizeLimit gives four nodes that are just within their size limit every wrong reason to expire days,
// in a random order, and then a right one.
func TestRepairsUnderSizeLimit(t *testing.T) { //nolint:tparallel // one cluster at a time
	tier.Long(t)
	t.Parallel()
	for _, seed := range testseed.Range(t, 1) {
		passed := t.Run("seed="+strconv.FormatUint(seed, 10), func(t *testing.T) { newLimited(t, seed).run() })
		if !passed && !*continueFlag {
			return
		}
	}
}

// limited is a cluster with a size limit. The metric m has its history, and billing is kept forever.
type limited struct {
	t      *testing.T
	random *rand.Rand
	fleet  *fleet.Fleet
	up     []*fleet.Node
	today  time.Time
}

func newLimited(t *testing.T, seed uint64) *limited {
	t.Helper()
	f, err := fleet.New(t.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: t.TempDir(), Controls: 4, Direct: true,
		Environment: []string{"SHARDS=4", "REPAIR_AFTER=10s", "RETENTION_SIZE=1GiB"},
	})
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			f.Logs(t.Output())
		}
		must(t, f.Close())
	})
	must(t, f.Start(t.Context()))
	return &limited{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), fleet: f, up: f.Nodes,
		today: time.Now().UTC().Truncate(24 * time.Hour),
	}
}

func (l *limited) run() {
	l.write("m", -repairDays, repairDays, repairSeries, repairPoints)
	l.write("billing", -foreverDays, foreverDays, 1, 1)
	l.awaitBalance()
	l.confirm()
	l.setLimit()
	steps := []func(){l.outage, l.futureSamples}
	if l.random.IntN(3) == 0 {
		steps = append(steps, l.outage)
	}
	for _, i := range l.random.Perm(len(steps)) {
		steps[i]()
	}
	if l.random.IntN(2) == 0 {
		l.removal()
	} else {
		l.t.Log("history grows")
		l.write("more", -1, 1, repairSeries, repairPoints*repairDays*2/3)
	}
	l.await(func(ctx context.Context) error {
		days, err := l.daysKept(ctx)
		if err == nil && days == repairDays {
			return errors.New("no day has expired")
		}
		return err
	})
	l.await(l.up[0].Verify)
}

func (l *limited) await(ok func(context.Context) error) {
	l.t.Helper()
	must(l.t, fleet.Await(l.t.Context(), *patienceFlag, ok))
}

// do repeats a request until it succeeds.
func (l *limited) do(method, path, body string, header ...string) {
	l.t.Helper()
	l.await(func(ctx context.Context) error {
		response, err := l.up[0].Client.Do(ctx, method, path, body, header...)
		if err == nil && response.Status >= http.StatusMultipleChoices {
			return fmt.Errorf("%s %s: %d %s", method, path, response.Status, response.Body)
		}
		return err
	})
}

// write stores values that do not compress, for some days from today+first on, and flushes them.
func (l *limited) write(name string, first, days, series, points int) {
	var lines []byte
	for n := range series {
		for i := range days * points {
			at := l.today.AddDate(0, 0, first+i/points).Unix() + int64(i%points*(86400/points))
			lines = fmt.Appendf(lines, "%s,n=%d value=%d %d\n", name, n, l.random.Int64N(1<<48), at)
		}
		if len(lines) > 1<<19 || n == series-1 {
			l.do(http.MethodPost, "/write?precision=s", string(lines), "Idempotency-Key", name+strconv.Itoa(n))
			lines = nil
		}
	}
	l.do(http.MethodPost, "/cluster/flush", "")
}

func (l *limited) confirm() {
	l.await(func(ctx context.Context) error { return endGracePeriod(ctx, l.up[0]) })
}

// setLimit leaves less headroom than a fourth shard needs.
func (l *limited) setLimit() {
	l.do(http.MethodPost, "/cluster/flush", "")
	for _, n := range l.up { // The preview of a small limit vacuums the node's files.
		l.await(func(ctx context.Context) error {
			return postTo(ctx, n, "/cluster/retention/preview", `{"default":"0","size":"1MiB"}`)
		})
	}
	gibibytes, err := fullest(l.t.Context(), l.up)
	must(l.t, err)
	l.do(http.MethodPut, "/cluster/retention", fmt.Sprintf(
		`{"default":"90d","rules":[{"metric":"billing","keep":"0"}],"size":"%.0fKiB"}`, gibibytes*1.1*(1<<20)))
}

func (l *limited) outage() {
	away := l.up[l.random.IntN(len(l.up))]
	l.t.Log("outage of", away.Name)
	away.Kill()
	l.up = l.fleet.Others(away)
	l.awaitBalance()
	if l.random.IntN(2) == 0 {
		n := l.up[l.random.IntN(len(l.up))]
		l.t.Log("crash of", n.Name)
		n.Kill()
		must(l.t, n.Restart(l.t.Context()))
	}
	l.watchHistory()
	must(l.t, away.Restart(l.t.Context()))
	l.up = l.fleet.Nodes
	l.awaitBalance()
	l.watchHistory()
}

func (l *limited) futureSamples() {
	l.t.Log("future samples")
	l.write("wrong", 2+l.random.IntN(1000), 2, repairSeries, repairPoints*repairDays/3)
	l.watchHistory()
	if l.random.IntN(2) == 0 {
		l.t.Log("their deletion")
		l.do(http.MethodDelete, "/metrics/wrong", "")
		l.do(http.MethodPost, "/cluster/flush", "")
		l.watchHistory()
	}
}

func (l *limited) removal() {
	gone := l.up[l.random.IntN(len(l.up))]
	l.t.Log("removal of", gone.Name)
	l.up = l.fleet.Others(gone)
	l.do(http.MethodDelete, "/cluster/nodes/"+gone.Name, "")
	l.awaitBalance()
	gone.Kill()
	l.watchHistory()
	l.confirm()
}

// awaitBalance waits until the twelve replicas have settled evenly on the nodes that are up.
func (l *limited) awaitBalance() {
	l.await(func(ctx context.Context) error {
		view, err := l.up[0].View(ctx)
		if err != nil {
			return err
		}
		for _, n := range l.up {
			if view.Holders()[n.Name] != 12/len(l.up) {
				return fmt.Errorf("the replicas are on %v", view.Holders())
			}
		}
		view.Nodes = nil // One may be down.
		return view.Whole(3, 100)
	})
}

// watchHistory fails if a day has expired, or expires within trimWatch.
func (l *limited) watchHistory() {
	l.t.Helper()
	must(l.t, fleet.Pause(l.t.Context(), trimWatch))
	l.await(func(ctx context.Context) error {
		days, err := l.daysKept(ctx)
		if days < repairDays {
			l.t.Fatalf("%d of %d days are left, although history did not grow", days, repairDays)
		}
		ratio, ratioErr := fullest(ctx, l.up)
		l.t.Logf("the fullest node has %.0f%% of the limit", 100*ratio)
		return errors.Join(err, ratioErr)
	})
}

// daysKept returns the days since the cut-off, and an error unless exactly these of m are left, and all of billing.
func (l *limited) daysKept(ctx context.Context) (days int, err error) {
	var policy struct {
		Cutoff time.Time `json:"size_cutoff"`
	}
	err = l.up[0].Client.Get(ctx, "/cluster/retention", &policy)
	days = min(repairDays, int(l.today.Sub(policy.Cutoff)/(24*time.Hour)))
	for name, want := range map[string]int{"m": days * repairSeries * repairPoints, "billing": foreverDays} {
		var result struct{ Aggregations struct{ Count int } }
		err = errors.Join(err, l.up[0].Client.Get(ctx, "/aggregate", &result, "metric", name))
		if got := result.Aggregations.Count; got != want {
			err = errors.Join(err, fmt.Errorf("%s has %d samples, want %d", name, got, want))
		}
	}
	return days, err
}
