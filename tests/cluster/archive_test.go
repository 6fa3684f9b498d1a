package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const (
	archiveDays    = 10 // of history
	archivePods    = 4  // new each day
	archiveQueries = 40 // after each phase
)

const (
	partToken    = "token-of-the-web-team"
	keptLocally  = 3 // days
	podsInterval = 30 * time.Minute
)

func podName(born, number int) string { return fmt.Sprintf("pod-%d-%d", born, number) }

// historyDay returns the samples of a day as lines of JSON. A pod runs for two days, and the first one of each day
// returns after a week. Counters are reset now and then, and some samples share their timestamp.
func historyDay(first time.Time, number, pods int, interval time.Duration) (lines []string) {
	random := rand.New(rand.NewPCG(1, uint64(number)))
	add := func(name, pod string, app int, at time.Time, value float64) {
		lines = append(lines, fmt.Sprintf(`{"metric_name":%q,"value":%v,"timestamp":%q,"tags":{"app":%q,"pod":%q}}`,
			name, value, at.Format(time.RFC3339Nano), []string{"web", "db"}[app%2], pod))
	}
	for _, age := range []int{0, 1, 7} {
		for pod := 0; age <= number && pod < pods && (age < 7 || pod == 0); pod++ {
			name, counter := podName(number-age, pod), float64(age*random.IntN(400))
			for offset := time.Duration(0); offset < day; offset += interval {
				at := first.AddDate(0, 0, number).Add(offset + time.Duration(pod)*time.Millisecond)
				counter += float64(random.IntN(10))
				if random.IntN(100) == 0 {
					counter = 0
					add("load", name, pod, at, 100)
				}
				add("requests", name, pod, at, counter)
				add("load", name, pod, at, float64(random.IntN(400))/4)
				if number < 2 && age == 0 {
					add("retired", name, pod, at, counter)
				}
			}
		}
	}
	return lines
}

// archived is a cluster with an archive, and a node without one that gets the same writes.
type archived struct {
	*wrongClocks
	store     *s3test.Server
	reference *node.Client
	queries   queryMaker
	written   int
	late      map[int]int    // writes into days that were being closed, by their status
	compared  map[string]int // queries, by kind
}

// TestArchive archives a history with churn while nodes are killed, clocks are wrong and the store fails. At any time a
// query is rejected or has the result of a node without an archive.
func TestArchive(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	for number := range a.queries.days {
		lines := historyDay(a.queries.first, number, archivePods, podsInterval)
		a.record(a.Nodes[number%3], "["+strings.Join(lines, ",")+"]", len(lines))
		a.recordHistograms(number)
	}
	a.send(a.Nodes[0], http.StatusOK, http.MethodPut, "/cluster/archive",
		fmt.Sprintf(`{"url":%q,"after":"1d","keep_local":"%dd"}`, a.store.URL("history"), keptLocally))
	boundary := a.queries.first.AddDate(0, 0, a.queries.days-keptLocally)
	dropped := func() time.Time { return droppedBefore(t.Context(), a.Nodes[0]) }
	for round, began := 0, time.Now(); round < len(a.faults()) || dropped().Before(boundary); round++ {
		if time.Since(began) > healMax+time.Duration(a.queries.days)*5*time.Second {
			t.Fatalf("days are dropped before %v, want %v", dropped(), boundary)
		}
		a.faults()[round%len(a.faults())]()
	}
	if got := dropped(); got.After(time.Now().Add(-keptLocally * day)) {
		t.Errorf("days are dropped before %v, which only a wrong clock allows", got)
	}
	a.compare(testseed.Cases(t, archiveQueries), a.Nodes, false)
	a.count()
	a.checkLateSample()
	a.deleteSome()
	a.compare(testseed.Cases(t, archiveQueries)/2, a.Nodes, false)
	verify(t, a.Nodes[0])
	a.checkLostParts()
	t.Logf("equal results: %v; late writes by status: %v", a.compared, a.late)
}

func startArchived(t *testing.T) *archived {
	t.Helper()
	seed := testseed.Get(t)
	tokens := filepath.Join(t.TempDir(), "tokens")
	must(t, os.WriteFile(tokens, []byte("admin admin "+node.Token+"\n"+`web read{app="web"} `+partToken+"\n"), 0o600))
	a := &archived{store: s3test.Start(t), late: map[int]int{}, compared: map[string]int{}, queries: queryMaker{
		Rand: rand.New(rand.NewPCG(seed, 0)), days: archiveDays,
		first: time.Now().UTC().Truncate(day).AddDate(0, 0, -archiveDays),
	}}
	environment := []string{"TOKENS_FILE=" + tokens, "QUERY_MEMORY_LIMIT=32MiB"} // so that PromQL defers series
	for name, value := range a.store.Env() {
		environment = append(environment, name+"="+value)
	}
	a.wrongClocks = &wrongClocks{Fleet: prepare(t, 2, environment...), t: t, folder: t.TempDir()}
	a.set(0, a.Nodes...)
	for _, n := range a.Nodes {
		n.Environment = append(n.Environment, "CLOCK_OFFSET_FILE="+filepath.Join(a.folder, n.Name))
	}
	must(t, a.Start(t.Context()))
	reference, err := node.Start(t.Context(), nodetest.Binary(), t.TempDir(), "STORAGE=memory", "TOKENS_FILE="+tokens)
	must(t, err)
	a.reference = reference.NewClient(1)
	t.Cleanup(func() {
		a.reference.Close()
		reference.Kill()
	})
	awaitWhole(t, a.Fleet)
	return a
}

// droppedBefore returns the boundary that a node knows of, or the zero time.
func droppedBefore(ctx context.Context, n *fleet.Node) time.Time {
	var status struct {
		DroppedBefore string `json:"dropped_before"`
	}
	_ = n.Client.Get(ctx, "/cluster/archive", &status) // The caller asks again.
	date, _ := time.Parse(time.DateOnly, status.DroppedBefore)
	return date
}

// settled repeats a request until the cluster is available.
func (a *archived) settled(n *fleet.Node, method, path, body string, header ...string) (response node.Response) {
	a.t.Helper()
	must(a.t, fleet.Await(a.t.Context(), healMax, func(ctx context.Context) (err error) {
		response, err = n.Client.Do(ctx, method, path, body, header...)
		if err == nil && isTransient(response) {
			err = fmt.Errorf("%s %s: %d %s", method, path, response.Status, response.Body)
		}
		return err
	}))
	return response
}

func isTransient(r node.Response) bool {
	return r.Status == http.StatusServiceUnavailable || r.Status == http.StatusGatewayTimeout
}

func (a *archived) send(n *fleet.Node, status int, method, path, body string) {
	a.t.Helper()
	if r := a.settled(n, method, path, body); r.Status != status {
		a.t.Fatalf("%s %s: %d %s, want %d", method, path, r.Status, r.Body, status)
	}
}

// record writes samples once. The reference gets them unless their day is closed. It returns the status.
func (a *archived) record(n *fleet.Node, body string, samples int) int {
	a.t.Helper()
	r := a.settled(n, http.MethodPost, "/metrics", body, "Idempotency-Key", fmt.Sprint("write-", a.queries.Uint64()))
	if r.Status == http.StatusUnprocessableEntity && strings.Contains(r.Body, "timestamp_archived") {
		return r.Status
	}
	same, err := a.reference.Do(a.t.Context(), http.MethodPost, "/metrics", body)
	if err != nil || r.Status != http.StatusCreated || same.Status != r.Status {
		a.t.Fatalf("write: %d %s, and to the reference %d %v", r.Status, r.Body, same.Status, err)
	}
	a.written += samples
	return r.Status
}

// recordHistograms writes a native histogram for each hour of a day, by OTLP.
func (a *archived) recordHistograms(number int) {
	a.t.Helper()
	var points []string
	for hour := 24 * number; hour < 24*(number+1); hour++ {
		points = append(points, fmt.Sprintf(
			`{"timeUnixNano":"%d","count":"%d","sum":%d,"scale":1,"positive":{"bucketCounts":["%d","%d"]}}`,
			a.queries.first.Add(time.Duration(hour)*time.Hour).UnixNano(), hour+hour*hour, 2*hour, hour, hour*hour))
	}
	body := `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"latency","exponentialHistogram":` +
		`{"aggregationTemporality":2,"dataPoints":[` + strings.Join(points, ",") + `]}}]}]}]}`
	a.send(a.Nodes[0], http.StatusOK, http.MethodPost, "/api/v1/otlp/v1/metrics", body)
	_, err := a.reference.Do(a.t.Context(), http.MethodPost, "/api/v1/otlp/v1/metrics", body)
	must(a.t, err)
}

// faults returns steps that each use the cluster during one fault, and then end it.
func (a *archived) faults() []func() {
	storeFails := func(faults ...s3test.Fault) func() {
		return func() {
			for _, f := range faults {
				a.store.Inject(f)
			}
			a.use(a.Nodes)
			a.store.Heal()
		}
	}
	kill := func() {
		n := a.Nodes[a.queries.IntN(len(a.Nodes))]
		n.Kill()
		a.use(a.Others(n))
		must(a.t, n.Restart(a.t.Context()))
	}
	clocks := func(offset time.Duration, nodes ...*fleet.Node) func() {
		return func() {
			a.set(offset, nodes...)
			a.queries.isClockBehind = offset < 0
			a.use(a.Nodes)
			a.queries.isClockBehind = false
			a.set(0, nodes...)
		}
	}
	return []func(){
		storeFails(s3test.Fault{Effect: s3test.CutRequest, Op: s3test.Put, After: 2, Times: 2},
			s3test.Fault{Effect: s3test.LoseResponse, Op: s3test.Put, After: 6, Times: 2}),
		kill,
		clocks(400*day, a.Nodes...),
		storeFails(s3test.Fault{Effect: s3test.SlowDown, Op: s3test.Put, Times: 3},
			s3test.Fault{Effect: s3test.CutResponse, Op: s3test.Get, Times: 3}),
		clocks(-year, a.Nodes[1]),
		storeFails(s3test.Fault{Effect: s3test.InternalError, Op: s3test.Get, After: 1, Times: 5}),
	}
}

// use writes late samples, which race with the closing of their days, and compares some queries.
func (a *archived) use(nodes []*fleet.Node) {
	a.t.Helper()
	for _, n := range nodes {
		at := a.queries.first.Add(time.Duration(a.queries.IntN(a.queries.days*24))*time.Hour + time.Second)
		a.late[a.record(n, fmt.Sprintf(`{"metric_name":"load","value":7,"timestamp":%q,"tags":{"app":"web"}}`,
			at.Format(time.RFC3339)), 1)]++
	}
	a.compare(6, nodes, true)
}

// compare sends random queries to the reference and to one of nodes. During a fault these may reject a query.
func (a *archived) compare(queries int, nodes []*fleet.Node, duringFault bool) {
	a.t.Helper()
	for range queries {
		q, n := a.queries.next(), nodes[a.queries.IntN(len(nodes))]
		header := []string{"Authorization", "Bearer " + q.token, "Content-Type", "application/sql"}
		want, err := a.reference.Do(a.t.Context(), q.method(), q.path, q.body, header...)
		must(a.t, err)
		if want.Status != http.StatusOK && want.Status != http.StatusNotFound {
			a.t.Fatalf("%s %s: the reference returns %d %s", q.path, q.body, want.Status, want.Body)
		}
		got, err := n.Client.Do(a.t.Context(), q.method(), q.path, q.body, header...)
		if err != nil || isTransient(got) {
			if duringFault {
				continue
			}
			got = a.settled(n, q.method(), q.path, q.body, header...)
		}
		if diff := differences(want, got); diff != "" {
			a.t.Fatalf("%s %s through %s with %s, dropped before %v:\n%.3000s", q.path, q.body, n.Name, q.token,
				droppedBefore(a.t.Context(), n), diff)
		}
		a.compared[q.kind]++
	}
}

// count exports all samples and compares them one by one.
func (a *archived) count() {
	a.t.Helper()
	boundary := droppedBefore(a.t.Context(), a.Nodes[0]).Format(time.RFC3339)
	surplus, inArchive, read := map[string]int{}, 0, 0
	for _, name := range []string{"requests", "load", "retired"} {
		path := "/samples?format=csv&metric=" + name
		want, err := a.reference.Do(a.t.Context(), http.MethodGet, path, "")
		must(a.t, err)
		for _, line := range slices.Collect(strings.Lines(want.Body))[1:] {
			surplus[name+line]--
			read++
		}
		for _, line := range slices.Collect(strings.Lines(a.settled(a.Nodes[1], http.MethodGet, path, "").Body))[1:] {
			surplus[name+line]++
			if line[:len(time.DateOnly)] < boundary[:len(time.DateOnly)] {
				inArchive++
			}
		}
	}
	missing, double := 0, 0
	for _, n := range surplus {
		missing, double = missing+max(0, -n), double+max(0, n)
	}
	a.t.Logf("%d days: %d samples written, %d archived and dropped, %d missing, %d double", a.queries.days, a.written,
		inArchive, missing, double)
	if missing+double > 0 || read != a.written || inArchive == 0 {
		a.t.Errorf("want none missing or double, and some archived; the reference has %d", read)
	}
}

// checkLateSample sends line protocol, of which only the late sample is rejected.
func (a *archived) checkLateSample() {
	a.t.Helper()
	body := fmt.Sprintf("late value=1 %d\nlate value=2 %d\n", a.queries.first.UnixNano(), time.Now().UnixNano())
	r := a.settled(a.Nodes[2], http.MethodPost, "/write", body, "Content-Type", "text/plain")
	if r.Status < http.StatusBadRequest || !strings.Contains(r.Body, "closed for the archive") {
		a.t.Errorf("a late sample: %d %s, want the reason of its rejection", r.Status, r.Body)
	}
	if r := a.settled(a.Nodes[0], http.MethodGet, "/metrics/late", ""); !strings.Contains(r.Body, `"value":2`) {
		a.t.Errorf("the sample next to a late one: %d %s", r.Status, r.Body)
	}
	a.send(a.Nodes[0], http.StatusNoContent, http.MethodDelete, "/metrics/late", "")
}

// deleteSome deletes across the boundary, and from a metric that only the archive has.
func (a *archived) deleteSome() {
	a.t.Helper()
	from := a.queries.first.Add(30 * time.Hour).Format(time.RFC3339)
	to := a.queries.first.AddDate(0, 0, a.queries.days-1).Format(time.RFC3339)
	for _, path := range []string{
		"/metrics/load" + parameters("from", from, "to", to, "tag.app", "db"),
		"/metrics/retired" + parameters("from", from),
	} {
		want, err := a.reference.Do(a.t.Context(), http.MethodDelete, path, "")
		if err != nil || want.Status >= http.StatusMultipleChoices {
			a.t.Fatalf("DELETE %s on the reference: %d %s %v", path, want.Status, want.Body, err)
		}
		a.send(a.Nodes[2], want.Status, http.MethodDelete, path, "")
	}
}

// checkLostParts restarts all nodes without their caches, and then damages and removes the samples of the first day.
func (a *archived) checkLostParts() {
	a.t.Helper()
	for _, n := range a.Nodes {
		n.Kill()
		must(a.t, os.RemoveAll(filepath.Join(n.Dir, "archive-cache")))
	}
	must(a.t, a.Start(a.t.Context()))
	date := a.queries.first.Format(time.DateOnly)
	parts := slices.DeleteFunc(a.store.Keys("history/day="+date), func(key string) bool {
		return !strings.Contains(key, "/samples-")
	})
	damage := func(key string) {
		content := a.store.Object(key)
		content[len(content)/3] ^= 1
		a.store.SetObject(key, content)
	}
	for _, lose := range []func(string){damage, a.store.RemoveObject} {
		for _, key := range parts {
			lose(key)
		}
		must(a.t, fleet.Await(a.t.Context(), healMax, func(ctx context.Context) error {
			r, err := a.Nodes[0].Client.Do(ctx, http.MethodGet,
				"/aggregate"+parameters("metric", "load", "agg", "stddev", "to", date), "")
			if err == nil && r.Status == http.StatusOK {
				a.t.Fatalf("a query of a lost part returns %s", r.Body)
			}
			if err == nil && !slices.ContainsFunc(parts, func(key string) bool {
				return strings.Contains(r.Body, strings.TrimPrefix(key, "history/"))
			}) {
				err = fmt.Errorf("%d %s names none of %v", r.Status, r.Body, parts)
			}
			return err
		}))
	}
	a.send(a.Nodes[0], http.StatusOK, http.MethodGet, "/aggregate?metric=load&from=-2d", "")
}
