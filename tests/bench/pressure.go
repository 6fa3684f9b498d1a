package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	pressurePanels       = 12
	pressureRuleInterval = 10 * time.Second
	// pressureSQL needs several times the share of statements in 512 MiB.
	pressureSQL = "SELECT median(range) FROM range(8000000)"
	// A rule joins the series of one of five metrics, and one reads the archive.
	pressureRules = `groups:
- {name: large, interval: 10s, rules: [
    {record: joined, expr: "count(last_over_time(pod0[1h]) / on(i) last_over_time(pod0[1h]))"},
    {alert: Joined, expr: "joined > 0"}]}
- {name: archive, interval: 10s, rules: [{record: archived, expr: "sum(count_over_time(old{i='1'}[30d]))"}]}`
)

// repeated is a request that a client sends again and again.
type repeated struct {
	name, path, body string // without a body it is a GET
	header           map[string]string
	pause            time.Duration
}

// measurePressure loads a node, usually in a container, with writes, rules, slowly read panels, queries of the archive,
// SQL and oversized requests, all for -span. It fails if a process dies, an evaluation is lost, or a statement
// cannot borrow memory afterwards.
func measurePressure(ctx context.Context, o options, folder string, out io.Writer) error {
	span := cmp.Or(o.span, 2*time.Minute).Truncate(pressureRuleInterval)
	return withArchivedNode(ctx, o, filepath.Join(folder, "pressure"), 5000, func(n archivedNode) (err error) {
		write := func(at time.Time) error {
			return n.writeSeries(ctx, o.sizes[0], at, func(i int) string {
				return fmt.Sprintf("pod%d,i=%d,namespace=n%d", i%5, i, i/5%20)
			})
		}
		for age := 20 * time.Minute; age >= 0 && err == nil; age -= 4 * time.Minute {
			err = write(time.Now().Add(-age))
		}
		if err := errors.Join(err, n.request(ctx, "PUT", "/rules/pressure", pressureRules)); err != nil {
			return err
		}
		if err := n.awaitEvaluations(ctx, time.Now()); err != nil {
			return err
		}
		peak := watchHighest(ctx, 20*time.Millisecond, n.anonymous)
		stop := n.startClients(ctx, append(largeQueries(), oversizedRequests()...), out)
		end := time.Now().Add(span)
		for at := time.Now(); at.Before(end) && err == nil; at = at.Add(scrapeSeconds * time.Second) {
			err = errors.Join(write(at), fleet.Pause(ctx, time.Until(at.Add(scrapeSeconds*time.Second))))
		}
		stop()
		err = errors.Join(err, n.checkNoKill(o))
		_, _ = fmt.Fprintf(out, "anonymous memory at most, with SQL processes: %d MiB\n", peak()>>20)
		if err != nil {
			return err
		}
		return errors.Join(n.checkEvaluations(ctx, end, span, out), n.request(ctx, "POST", "/sql", pressureSQL))
	})
}

func largeQueries() []repeated {
	all := []repeated{
		{name: "archive", path: "/aggregate?metric=old&agg=p50,stddev&group_by=i", pause: 5 * time.Second},
		{name: "SQL", path: "/sql", body: pressureSQL, pause: 10 * time.Second},
	}
	now := time.Now().Unix()
	for i := range pressurePanels {
		query := url.QueryEscape(fmt.Sprintf(`pod0{namespace="n%d"}`, i))
		path := fmt.Sprintf("/api/v1/query_range?query=%s&start=%d&end=%d&step=2", query, now-1000, now)
		all = append(all, repeated{name: "panels", path: path, pause: time.Second})
	}
	return all
}

// startClients starts a client for each request. stop ends them and prints their statuses; 0 means no response.
func (n archivedNode) startClients(ctx context.Context, requests []repeated, out io.Writer) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var clients sync.WaitGroup
	var mu sync.Mutex
	statuses := map[string]int{}
	for _, r := range requests {
		clients.Go(func() {
			for fleet.Pause(ctx, r.pause) == nil {
				if status := n.readSlowly(ctx, r); ctx.Err() == nil {
					mu.Lock()
					statuses[fmt.Sprint(r.name, ": status ", status)]++
					mu.Unlock()
				}
			}
		})
	}
	return func() {
		cancel()
		clients.Wait()
		for _, key := range slices.Sorted(maps.Keys(statuses)) {
			_, _ = fmt.Fprintf(out, "%s, %d times\n", key, statuses[key])
		}
	}
}

// readSlowly sends a request, and reads the response at 640 KiB a second.
func (n archivedNode) readSlowly(ctx context.Context, r repeated) (status int) {
	method := http.MethodPost
	if r.body == "" {
		method = http.MethodGet
	}
	request, err := http.NewRequestWithContext(ctx, method, n.urls[0]+r.path, strings.NewReader(r.body))
	if err != nil {
		return 0
	}
	request.Close = true
	request.Header.Set("Authorization", "Bearer "+node.Token)
	request.Header.Set("Accept-Encoding", "identity")
	for name, value := range r.header {
		request.Header.Set(name, value)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0
	}
	defer func() { _ = response.Body.Close() }()
	for err == nil && fleet.Pause(ctx, 100*time.Millisecond) == nil {
		_, err = io.CopyN(io.Discard, response.Body, 64<<10)
	}
	return response.StatusCode
}

// awaitEvaluations waits until both groups have been evaluated after a time.
func (n archivedNode) awaitEvaluations(ctx context.Context, after time.Time) error {
	query := fmt.Sprintf("timestamp(joined) > %d and timestamp(archived) > %[1]d and on() ALERTS", after.Unix()+1)
	return fleet.Await(ctx, 3*time.Minute, func(ctx context.Context) error {
		found, err := n.api.PromQL(ctx, query, time.Now())
		if err == nil && len(found) == 0 {
			return errors.New("the rules are not evaluated")
		}
		return err
	})
}

// checkEvaluations returns an error unless each rule has all its results for the span before end.
func (n archivedNode) checkEvaluations(ctx context.Context, end time.Time, span time.Duration, out io.Writer) error {
	lost := n.awaitEvaluations(ctx, end)
	due := float64(span / pressureRuleInterval)
	for _, name := range []string{"joined", "archived", "ALERTS"} {
		query := fmt.Sprintf("sum(count_over_time(%s[%.0fs])) or vector(0)", name, span.Seconds())
		found, err := n.api.PromQL(ctx, query, end)
		if err != nil {
			return err
		}
		stored, err := found[0].Number()
		_, _ = fmt.Fprintf(out, "%s: %.0f of %.0f evaluations\n", name, stored, due)
		if stored != due {
			lost = errors.Join(lost, err, fmt.Errorf("evaluations of %s are lost", name))
		}
	}
	return lost
}

// checkNoKill returns an error if the kernel has killed any process in the node's container for lack of memory.
func (n archivedNode) checkNoKill(o options) error {
	if o.memory == "" {
		return nil
	}
	var events []byte
	for _, name := range []string{"memory.events", "memory/memory.oom_control"} { // cgroup v2 and v1
		content, _ := os.ReadFile(fmt.Sprintf("/proc/%d/root/sys/fs/cgroup/%s", n.pids[0], name))
		events = append(events, content...)
	}
	if !strings.Contains(string(events), "oom_kill 0\n") {
		return fmt.Errorf("the container's memory events are %q, want oom_kill 0", events)
	}
	return nil
}
