package failover

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const (
	// metaFaultDuration leaves time after the grace for links to break and to be opened again.
	metaFaultDuration = 15 * time.Second
	// quickMax bounds a request that begins after the grace.
	quickMax = time.Second
	// replayedSamples make a start take seconds.
	replayedSamples = 2_000_000
)

// metaRequest is a request that needs the meta group's leader if the cluster has an archive. # is its number.
type metaRequest struct{ name, method, path, body string }

var metaRequests = []metaRequest{
	{"list dashboards", http.MethodGet, "/dashboards", ""},
	{"save a dashboard", http.MethodPut, "/dashboards/usage", `{"charts":[{"title":"#","questions":"metric=load"}]}`},
	{"list silences", http.MethodGet, "/api/v2/silences", ""},
	{"list rule files", http.MethodGet, "/rules", ""},
	{"SQL", http.MethodPost, "/sql", "SELECT count(*) FROM temperature"},
	{"delete", http.MethodDelete, "/metrics/temperature?tag.room=r#", ""},
}

// metaEvent is a row of the matrix of those requests.
type metaEvent struct {
	name  string
	grace time.Duration // 0: no request may fail, although one may wait for the next leader
	run   func(*machine)
}

// metaEvents happen to one node, in this order.
var metaEvents = []metaEvent{
	{name: "Is restarted", run: func(m *machine) {
		_, err := m.process.Stop()
		must(m.site.t, err)
		m.start()
		m.site.awaitReady()
	}},
	{name: "Is killed", grace: brokenGrace, run: func(m *machine) {
		m.process.Kill()
		m.site.pause(metaFaultDuration)
	}},
	{name: "Starts", run: func(m *machine) {
		m.start()
		m.site.awaitReady()
	}},
	{name: "Is paused", grace: brokenGrace, run: func(m *machine) {
		resume := freeze(m)
		m.site.t.Cleanup(resume)
		m.site.pause(metaFaultDuration)
	}},
}

// TestRequestsToTheMetaGroup sends them through two nodes while the third fails. It needs an idle machine, and prints
// a table.
func TestRequestsToTheMetaGroup(t *testing.T) {
	needBinary(t)
	var table strings.Builder
	for victim, name := range []string{"control", "worker-1", "worker-2"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, ethernetMTU)
			s.start()
			s.archiveAWeek()
			for _, e := range metaEvents {
				if e.name == "Is killed" {
					s.machines[victim].fill(replayedSamples)
				}
				if e.name != "Starts" {
					s.awaitLeaders()
				}
				fmt.Fprintf(&table, "| %s | %s | %s |\n", name, e.name, e.measure(s.machines[victim]))
			}
		})
	}
	t.Logf("\n| The node | | Failed | Slowest | Slowest after %v |\n|---|---|---|---|---|\n%s", brokenGrace, &table)
}

// archiveAWeek stores a week of the metric temperature, and waits until its older days have left the shards.
func (s *site) archiveAWeek() {
	ctx, control := s.t.Context(), s.machines[0].client
	var lines strings.Builder
	for hour := range 7 * 24 {
		fmt.Fprintf(&lines, "temperature,room=hall value=%d %d\n", hour, time.Now().Unix()-int64(hour)*3600)
	}
	must(s.t, post(ctx, control, "/write?precision=s", lines.String(), "text/plain"))
	settings := fmt.Sprintf(`{"url":%q,"after":"2d","keep_local":"3d","start":true}`, s.t.TempDir())
	must(s.t, metaRequest{method: http.MethodPut, path: "/cluster/archive", body: settings}.send(ctx, control, 0))
	s.await(func(ctx context.Context) error {
		status, err := control.Do(ctx, http.MethodGet, "/cluster/archive", "")
		if err == nil && !strings.Contains(status.Body, `"dropped_before":"`) {
			return fmt.Errorf("no day is dropped yet: %s", status.Body)
		}
		return err
	})
}

func (r metaRequest) send(ctx context.Context, to *node.Client, number int) error {
	numbered := strings.NewReplacer("#", strconv.Itoa(number))
	response, err := to.Do(ctx, r.method, numbered.Replace(r.path), numbered.Replace(r.body), "Content-Type", "")
	if err == nil && response.Status >= http.StatusMultipleChoices {
		return &node.StatusError{Response: response, Request: r.method + " " + r.path}
	}
	return err
}

// metaOutcome is a request that has ended.
type metaOutcome struct {
	name      string
	age, took time.Duration // age: when it began, after the event did
	err       error
}

// measure returns the cells of the event's row.
func (e metaEvent) measure(victim *machine) string {
	t := victim.site.t
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	outcomes := make([][]metaOutcome, len(metaRequests))
	began := time.Now()
	var clients sync.WaitGroup
	for i, r := range metaRequests {
		clients.Go(func() {
			for number := 0; fleet.Pause(ctx, requestInterval) == nil; number++ {
				sent := time.Now()
				err := r.send(context.WithoutCancel(ctx), victim.peers()[number%2].client, number)
				outcomes[i] = append(outcomes[i], metaOutcome{r.name, sent.Sub(began), time.Since(sent), err})
			}
		})
	}
	e.run(victim)
	cancel()
	clients.Wait()

	all, failed := slices.Concat(outcomes...), 0
	slowest := slices.MaxFunc(all, func(a, b metaOutcome) int { return cmp.Compare(a.took, b.took) })
	var slowestLater time.Duration
	for _, o := range all {
		isLater := o.age >= brokenGrace && e.grace != 0
		if isLater {
			slowestLater = max(slowestLater, o.took)
		}
		if o.err != nil {
			failed++
		}
		if (o.err != nil && o.age >= e.grace) || (isLater && o.took > quickMax) {
			t.Errorf("%s: %q began after %v, took %v: %v", e.name, o.name, o.age, o.took, o.err)
		}
	}
	return fmt.Sprintf("%d of %d | %.2f s (%s, at %.1f s) | %.2f s",
		failed, len(all), slowest.took.Seconds(), slowest.name, slowest.age.Seconds(), slowestLater.Seconds())
}
