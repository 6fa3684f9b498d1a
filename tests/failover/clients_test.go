package failover

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	requestInterval = 250 * time.Millisecond
	requestMax      = 10 * time.Second

	// The samples in a write. A large one exceeds a jumbo frame on every link.
	smallWrite = 200
	largeWrite = 3000
)

// origin is the time of the first write's samples. Those of each further write are a second later.
var origin = time.Now().Add(-24 * time.Hour).Truncate(time.Hour).UTC()

// request is one that has ended.
type request struct {
	isWrite bool
	number  int
	began   time.Time
	err     error
}

// clients send a write and a read through the load balancer in each interval, whatever became of the earlier ones.
// Each has a new connection, and none is repeated.
type clients struct {
	site         *site
	samples      int
	body         string // with @ for the time
	acknowledged atomic.Int64
	onlyReads    atomic.Bool
	stop         func() // waits for the requests in flight

	mu       sync.Mutex
	requests []request
}

func (s *site) startClients(samples int) *clients {
	var body strings.Builder
	for i := range samples {
		fmt.Fprintf(&body, `{"metric_name":"load","value":%v,"timestamp":"@","tags":{"i":"%d"}}`+"\n",
			math.Sqrt(float64(i)), i%smallWrite)
	}
	c := &clients{site: s, samples: samples, body: body.String()}
	c.send(s.t.Context(), request{isWrite: true})
	must(s.t, c.requests[0].err)

	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for number := 1; ; number++ {
			// With this order, round robin over two or three nodes gives each a write within three of its requests.
			writesFirst := number%2 == 0
			for _, isWrite := range []bool{writesFirst, !writesFirst} {
				if fleet.Pause(ctx, requestInterval/2) != nil {
					return
				}
				if isWrite && c.onlyReads.Load() {
					continue
				}
				running.Go(func() { c.send(context.WithoutCancel(ctx), request{isWrite: isWrite, number: number}) })
			}
		}
	})
	c.stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(c.stop)
	return c
}

func (c *clients) send(ctx context.Context, r request) {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	balancer := node.NewClient(c.site.balancer.URL(), 1)
	defer balancer.Close()
	r.began = time.Now()
	if r.isWrite {
		r.err = c.write(ctx, balancer, r.number)
	} else {
		r.err = c.read(ctx, balancer)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests = append(c.requests, r)
}

func (c *clients) write(ctx context.Context, balancer *node.Client, number int) error {
	at := origin.Add(time.Duration(number) * time.Second).Format(time.RFC3339)
	err := post(ctx, balancer, "/metrics", strings.ReplaceAll(c.body, "@", at), "application/x-ndjson")
	if err == nil {
		c.acknowledged.Add(int64(c.samples))
	}
	return err
}

func (c *clients) read(ctx context.Context, balancer *node.Client) error {
	least := int(c.acknowledged.Load())
	var result node.Aggregate
	if err := balancer.Get(ctx, "/aggregate", &result, "metric", "load", "agg", "count"); err != nil {
		return err
	}
	if got := countOf(result.Aggregations); got < least {
		c.site.t.Errorf("a read counts %d samples, after %d were acknowledged", got, least)
	}
	return nil
}

// checkCounts checks through each node that every acknowledged write is stored whole, and no write more than once. The
// clients must have stopped.
func (c *clients) checkCounts() {
	for _, m := range c.site.machines {
		var result node.Aggregate
		c.site.await(func(ctx context.Context) error {
			return m.client.Get(ctx, "/aggregate", &result, "metric", "load", "agg", "count", "window", "1s",
				"from", origin.Format(time.RFC3339), "to", origin.Add(time.Hour).Format(time.RFC3339))
		})
		stored := map[int]int{}
		for _, w := range result.Windows {
			stored[int(w.Start.Sub(origin).Seconds())] = countOf(w.Aggregations)
		}
		for _, r := range c.requests {
			if got := stored[r.number]; r.isWrite && (got > c.samples || (r.err == nil && got < c.samples)) {
				c.site.t.Errorf("%s has %d of the %d samples of write %d (%v)", m.name, got, c.samples, r.number, r.err)
			}
		}
	}
}

func countOf(a node.Aggregations) int {
	if a["count"] == nil {
		return 0
	}
	return int(*a["count"])
}

func post(ctx context.Context, to *node.Client, path, body, contentType string) error {
	response, err := to.Do(ctx, http.MethodPost, path, body, "Content-Type", contentType)
	if err == nil && response.Status >= http.StatusMultipleChoices {
		return &node.StatusError{Response: response, Request: "POST " + path}
	}
	return err
}

const bulkSamples = 20_000

// bulkLines are samples that do not compress, with @ for their second.
var bulkLines = sync.OnceValue(func() string {
	var lines strings.Builder
	for i := range bulkSamples {
		fmt.Fprintf(&lines, "bulk,i=%d value=%v @%03d\n", i/200, math.Sin(float64(i)), i%200)
	}
	return lines.String()
})

// nextBulk returns so many new samples, a multiple of bulkSamples.
func (s *site) nextBulk(samples int) string {
	var lines strings.Builder
	for range samples / bulkSamples {
		second := strconv.FormatInt(origin.Unix()+s.bulkWrites.Add(1), 10)
		lines.WriteString(strings.ReplaceAll(bulkLines(), "@", second))
	}
	return lines.String()
}

// writeBulk writes bulkSamples new samples through the node.
func (m *machine) writeBulk(ctx context.Context) error {
	return post(ctx, m.client, "/write?precision=ms", m.site.nextBulk(bulkSamples), "text/plain")
}

// fill writes so many samples through the node.
func (m *machine) fill(samples int) {
	for range samples / bulkSamples {
		body := m.site.nextBulk(bulkSamples)
		m.site.await(func(ctx context.Context) error {
			return post(ctx, m.client, "/write?precision=ms", body, "text/plain")
		})
	}
}
