package cluster

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestPowerCuts cuts the power of all nodes at once, on real file systems, while they write, flush, seal and delete.
// They must start by themselves, with all that they have acknowledged.
func TestPowerCuts(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			t.Parallel()
			testPowerCuts(t, nodes)
		})
	}
}

func testPowerCuts(t *testing.T, nodes int) {
	t.Helper()
	random := rand.New(rand.NewPCG(testseed.Get(t), uint64(nodes)))
	volumes := make([]*volume, nodes)
	for i := range volumes {
		volumes[i] = newVolume(t) // before the fleet, whose nodes must end first
	}
	f := prepare(t, nodes-1, fmt.Sprint("SHARDS=", shards), "RAFTMETRICS_TEST_SEAL_BYTES=4096",
		"QUERY_CACHE_MEMORY_LIMIT=16KiB") // Recent chunks spill to files.
	for i, n := range f.Nodes {
		n.Dir = filepath.Join(volumes[i].path, "data")
	}
	if nodes == 1 {
		f.Nodes[0].Role, f.Nodes[0].Environment = "", nil
	}
	must(t, f.Start(t.Context()))
	l := load(t, f)
	c := &customers{fleet: f, random: rand.New(rand.NewPCG(random.Uint64(), 0)), stored: map[int]bool{}}

	for round := range testseed.Cases(t, 8) {
		stop := c.start(t)
		c.await(t, 4+random.IntN(12))
		wait(t, time.Duration(random.IntN(300))*time.Millisecond) // into the next operation
		for _, n := range f.Nodes {
			must(t, n.Process.Signal(syscall.SIGKILL)) // at once, so that none sees another fail
		}
		stop()
		for i, n := range f.Nodes {
			n.Kill()
			volumes[i].cutPower(powerCuts[round%len(powerCuts)])
		}

		must(t, f.Start(t.Context()))
		must(t, fleet.Await(t.Context(), healMax, c.finish))
		for _, n := range f.Nodes {
			c.check(t, n)
		}
		_, err := l.AwaitEach(t.Context(), startMax)
		must(t, err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), healMax)
	defer cancel()
	must(t, l.Stop(ctx))
	for _, n := range f.Nodes {
		must(t, l.Check(ctx, n))
	}
	verify(t, f.Nodes[0])
	t.Logf("%d samples and %d other operations acknowledged; %d of %d customers deleted", l.Acked(), c.done.Load(),
		c.created-len(c.stored), c.created)
}

const (
	usageDays  = 3
	usageHours = usageDays * 24
)

// usageBase is the time of each customer's first sample. Its days have ended, so nodes seal them.
var usageBase = time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -2*usageDays)

// customers writes and deletes the usage of customers, and flushes, one operation at a time. Like a client, it repeats
// an operation until it is acknowledged.
type customers struct {
	fleet   *fleet.Fleet
	random  *rand.Rand
	created int
	stored  map[int]bool // once the pending operation is acknowledged
	pending *operation
	turn    int
	done    atomic.Int64
}

type operation struct{ method, path, body, key string }

// start runs operations until stop is called. The last one may remain pending.
func (c *customers) start(t *testing.T) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var runner sync.WaitGroup
	runner.Go(func() {
		for ctx.Err() == nil {
			if c.pending == nil {
				c.pending = c.next()
			}
			if err := fleet.Await(ctx, healMax, c.finish); err != nil && ctx.Err() == nil {
				t.Error(err)
				return
			}
		}
	})
	stop = func() {
		cancel()
		runner.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// await waits until so many more operations are acknowledged. Each has its own deadline, since several may be flushes.
func (c *customers) await(t *testing.T, operations int) {
	t.Helper()
	before := c.done.Load()
	for i := range int64(operations) {
		must(t, fleet.Await(t.Context(), healMax, func(context.Context) error {
			if c.done.Load() <= before+i {
				return fmt.Errorf("operation %d of %d is not acknowledged", i+1, operations)
			}
			return nil
		}))
	}
}

func (c *customers) next() *operation {
	kind, customer := c.random.IntN(4), c.random.IntN(c.created+1)
	switch {
	case kind == 0 && c.created > 0:
		return &operation{method: http.MethodPost, path: "/cluster/flush"}
	case kind == 1 && c.stored[customer] && len(c.stored) > 1:
		delete(c.stored, customer)
		return &operation{method: http.MethodDelete, path: fmt.Sprint("/metrics/usage?tag.customer=", customer)}
	default:
		return c.create()
	}
}

// create returns the write of a new customer's usage, which has the values 1, 2, 3 and so on.
func (c *customers) create() *operation {
	customer := c.created
	c.created++
	c.stored[customer] = true
	samples := make([]string, usageHours)
	for i := range samples {
		samples[i] = fmt.Sprintf(`{"metric_name":"usage","value":%d,"timestamp":%q,"tags":{"customer":"%d"}}`,
			i+1, usageBase.Add(time.Duration(i)*time.Hour).Format(time.RFC3339), customer)
	}
	return &operation{
		method: http.MethodPost, path: "/metrics", body: "[" + strings.Join(samples, ",") + "]",
		key: fmt.Sprint("customer-", customer),
	}
}

// finish sends the pending operation, if there is one, to the next node.
func (c *customers) finish(ctx context.Context) error {
	if c.pending == nil {
		return nil
	}
	var header []string
	if c.pending.key != "" {
		header = []string{"Idempotency-Key", c.pending.key}
	}
	c.turn++
	client := c.fleet.Nodes[c.turn%len(c.fleet.Nodes)].Client
	response, err := client.Do(ctx, c.pending.method, c.pending.path, c.pending.body, header...)
	if err != nil {
		return err
	}
	if response.Status >= http.StatusMultipleChoices {
		return &node.StatusError{Request: c.pending.method + " " + c.pending.path, Response: response}
	}
	c.pending = nil
	c.done.Add(1)
	return nil
}

// check checks through n that the stored customers have their whole usage, and the deleted ones none.
func (c *customers) check(t *testing.T, n *fleet.Node) {
	t.Helper()
	var response struct {
		Groups []struct {
			Tags         map[string]string
			Aggregations struct{ Count, Sum float64 }
		}
	}
	must(t, fleet.Await(t.Context(), healMax, func(ctx context.Context) error {
		return n.Client.Get(ctx, "/aggregate", &response, "metric", "usage", "agg", "count,sum", "group_by", "customer")
	}))
	found := map[int]bool{}
	for _, group := range response.Groups {
		customer, err := strconv.Atoi(group.Tags["customer"])
		must(t, err)
		found[customer] = true
		if got := group.Aggregations; got.Count != usageHours || got.Sum != usageHours*(usageHours+1)/2 {
			t.Fatalf("through %s, customer %d has %+v, want the values 1 to %d", n.Name, customer, got, usageHours)
		}
	}
	if !maps.Equal(found, c.stored) {
		t.Fatalf("%s has the customers %v, want %v", n.Name, found, c.stored)
	}
}
