package differential

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

const (
	jobCount = 3
	// referenceLookback ends the series for which Prometheus writes no stale markers.
	referenceLookback = 5 * time.Second
	startMax          = 10 * time.Minute
	pollInterval      = 500 * time.Millisecond
)

// world is the servers and exporters of one seed. All servers read the same files.
type world struct {
	site
	t          *testing.T
	rand       *rand.Rand
	edits      []edit
	folder     string
	written    map[string]string
	exporters  *exporters
	prometheus *node.Client
	nodes      []*node.Client
	cluster    *fleet.Fleet // nil for a single node

	names, steps int
	log          []string
	settled      time.Time // when the servers last agreed
	periods      []period
	comparisons  *tally // of all seeds
}

// newWorld starts a single node if the seed is a multiple of three, and otherwise three nodes.
func newWorld(t *testing.T, seed uint64, comparisons *tally) *world {
	t.Helper()
	w := &world{
		t: t, rand: rand.New(rand.NewPCG(seed, 0)), folder: t.TempDir(), written: map[string]string{},
		exporters: &exporters{began: time.Now()}, site: site{interval: "2s"}, comparisons: comparisons,
	}
	for range 2 {
		server := httptest.NewServer(w.exporters)
		t.Cleanup(server.Close)
		w.addresses = append(w.addresses, server.Listener.Addr().String())
	}
	w.edits = edits
	if w.oneIn(2) { // Few kinds of edits meet each other more often.
		w.edits = []edit{pick(w, edits...), pick(w, edits...), pick(w, edits...), pick(w, edits...)}
	}
	for i := range jobCount {
		w.jobs = append(w.jobs, &job{})
		w.replaceJob(w.jobs[i])
	}
	w.editRules()
	w.must(os.Mkdir(filepath.Join(w.folder, "targets"), 0o700))
	w.publish()
	w.prometheus = w.connect(node.StartPrometheus(t.Context(), *referenceFlag, w.folder, w.written[mainFile],
		"--storage.tsdb.path="+t.TempDir(), "--web.enable-lifecycle", "--scrape.discovery-reload-interval=500ms",
		"--query.lookback-delta="+referenceLookback.String()))
	environment := []string{
		"PROMETHEUS_CONFIG=" + filepath.Join(w.folder, mainFile), "SHARDS=3", "AUTH_TOKEN=" + node.Token,
		"QUERY_LOOKBACK=1h", // A missing stale marker must outlast the patience.
	}
	if seed%3 == 0 {
		w.nodes = append(w.nodes, w.connect(node.Start(t.Context(), nodetest.Binary(), t.TempDir(), environment...)))
	} else {
		w.startCluster(environment)
	}
	w.settle()
	return w
}

func (w *world) connect(p *node.Process, err error) *node.Client {
	w.must(err)
	c := p.NewClient(1)
	w.t.Cleanup(p.Kill)
	w.t.Cleanup(c.Close)
	return c
}

func (w *world) startCluster(environment []string) {
	f, err := fleet.New(w.t.Context(), fleet.Options{
		Binary: nodetest.Binary(), Folder: w.t.TempDir(), Workers: 2, Direct: true, Environment: environment,
	})
	w.must(err)
	w.t.Cleanup(func() { w.must(f.Close()) })
	w.cluster = f
	ctx, cancel := context.WithTimeout(w.t.Context(), startMax)
	defer cancel()
	w.must(f.Start(ctx))
	for _, n := range f.Nodes {
		w.nodes = append(w.nodes, n.Client)
	}
}

func (w *world) notef(format string, args ...any) {
	now := time.Now().Format(timeFormat)
	w.log = append(w.log, fmt.Sprintf("%s step %d: %s", now, w.steps, fmt.Sprintf(format, args...)))
}

// must ends the seed with a finding if there is an error.
func (w *world) must(err error) {
	if err == nil {
		return
	}
	var logs strings.Builder
	if w.cluster != nil {
		w.cluster.Logs(&logs)
	}
	w.t.Fatalf("FINDING: %v\n\n%s\n\n%s\n%s\n%s",
		err, strings.Join(w.log, "\n"), w.written[mainFile], w.written[includedFile], &logs)
}

// await repeats a check until it succeeds.
func (w *world) await(check func() error) {
	deadline := time.Now().Add(*patienceFlag)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			w.must(fmt.Errorf("step %d has not settled after %v: %w", w.steps, *patienceFlag, err))
		}
		w.must(fleet.Pause(w.t.Context(), pollInterval))
	}
}

// step makes some changes, and waits until the servers agree.
func (w *world) step() {
	w.steps++
	p := period{step: w.steps, from: w.settled, before: w.timings()}
	if w.oneIn(5) {
		w.slip()
	} else {
		w.change(&p)
	}
	w.settle()
	p.until = w.settled
	p.after = w.timings()
	w.periods = append(w.periods, p)
}

// change edits each job at most once, and records what may delay the nodes.
func (w *world) change(p *period) {
	began := time.Now()
	fault := ""
	if w.cluster != nil {
		fault = pick(w, "", "", "", "kill", "pause", "pause")
	}
	for _, j := range w.jobs {
		if fault != "kill" || !j.hidesSeries() { // an intended difference
			pick(w, w.edits...)(w, j)
		}
	}
	if w.oneIn(4) {
		w.editRules()
	}
	if w.oneIn(10) {
		w.interval = pick(w, "1s", "2s")
		w.notef("the global interval is %s", w.interval)
	}
	switch needsReload := w.publish(); {
	case !needsReload:
	case w.oneIn(3):
		w.notef("the nodes poll")
		w.reload(nil)
		p.polled = true
	default:
		w.reload(w.nodes)
	}
	if fault != "" {
		w.fail(p, pick(w, w.cluster.Nodes...), fault)
	}
	p.failover = fault != ""
	p.editing = time.Since(began)
}

// fail kills or pauses a node for a while, before or while it acts on the edits.
func (w *world) fail(p *period, n *fleet.Node, fault string) {
	ctx, cancel := context.WithTimeout(w.t.Context(), startMax)
	defer cancel()
	w.must(fleet.Pause(ctx, time.Duration(w.rand.IntN(2)*w.rand.IntN(2500))*time.Millisecond))
	length := time.Duration(500+w.rand.IntN(3500)) * time.Millisecond
	w.notef("%s %s for %v", fault, n.Name, length)
	if fault == "kill" {
		n.Kill()
		w.must(errors.Join(fleet.Pause(ctx, length), n.Restart(ctx)))
		return
	}
	w.must(n.Process.Signal(syscall.SIGSTOP))
	p.paused = time.Now()
	p.resumed = p.paused.Add(length)
	w.must(errors.Join(fleet.Pause(ctx, length), n.Process.Signal(syscall.SIGCONT)))
}

// slip damages a file until the servers agree, and then restores it.
func (w *world) slip() {
	name := pick(w, mainFile, mainFile, mainFile, includedFile, "rules0.yml")
	sound := w.written[name]
	if w.oneIn(4) {
		w.notef("%s is emptied, and nobody reloads", name)
		w.write(name, "")
		w.awaitRejection()
	} else {
		w.notef("%s has a slip", name)
		w.write(name, w.mistype(sound))
		if w.oneIn(2) && !w.reload(nil) {
			w.awaitRejection()
		}
		w.reload(w.nodes)
	}
	w.settle()
	w.write(name, sound)
	w.reload(w.nodes)
}

// awaitRejection waits until all nodes have polled their files.
func (w *world) awaitRejection() {
	for _, c := range w.nodes {
		w.await(func() error {
			var info struct{ ReloadConfigSuccess bool }
			if err := w.get(c, "status/runtimeinfo", &info); err != nil || !info.ReloadConfigSuccess {
				return err
			}
			return errors.New("polling has not rejected the file")
		})
	}
}

// reload reloads Prometheus and some nodes, which must agree with its verdict.
func (w *world) reload(nodes []*node.Client) (accepted bool) {
	post := func(c *node.Client) (response node.Response) {
		w.await(func() (err error) {
			response, err = c.Do(w.t.Context(), http.MethodPost, "/-/reload", "")
			if err == nil && response.Status > http.StatusInternalServerError {
				err = fmt.Errorf("the reload gets %d", response.Status)
			}
			return err
		})
		return response
	}
	want := post(w.prometheus)
	for _, c := range nodes {
		if got := post(c); got.Status != want.Status {
			w.must(fmt.Errorf("the reload gets %d %q, in Prometheus %d %q",
				got.Status, got.Body, want.Status, want.Body))
		}
	}
	return want.Status == http.StatusOK
}

// publish updates the exporters and the files, and reports whether Prometheus needs a reload for them.
func (w *world) publish() (needsReload bool) {
	for _, j := range w.jobs {
		for _, t := range j.targets {
			w.exporters.behaviors.Store(t.name, t.behavior)
		}
	}
	for name, text := range w.files() {
		needsReload = needsReload || (filepath.Ext(name) == ".yml" && text != w.written[name])
	}
	if needsReload {
		w.configVersion++
	}
	w.discoveryVersion++
	files := w.files()
	for _, name := range slices.Sorted(maps.Keys(files)) { // The last one is markerFile.
		w.write(name, files[name])
	}
	return needsReload
}

func (w *world) write(name, text string) {
	if w.written[name] != text {
		temporary := filepath.Join(w.folder, "new")
		w.must(os.WriteFile(temporary, []byte(text), 0o600))
		w.must(os.Rename(temporary, filepath.Join(w.folder, name)))
		w.written[name] = text
	}
}

// get decodes the data in the response to a request under /api/v1.
func (w *world) get(c *node.Client, path string, data any, query ...string) error {
	return c.Get(w.t.Context(), "/api/v1/"+path, &struct{ Data any }{data}, query...)
}
