package model

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
	"github.com/raftmetrics/raftmetrics/tests/support/writesink"
)

// world is a cluster, its surroundings and the model of both. One goroutine uses it.
type world struct {
	*fleet.Fleet

	t        *testing.T
	ctx      context.Context
	dir      string
	features []string
	options  []string // of any node, without those of the features
	store    *s3test.Server
	inbox    *inbox
	sink     *writesink.Sink
	began    time.Time
	total    *tally
	growth   growth
	progress progress
	pastLogs map[*fleet.Node]string // of the previous process

	step   *step
	rand   *rand.Rand
	turn   int // selects the node for the next request
	serial int // of the last name or key

	faults      []fault
	doomed      map[*fleet.Node]bool // their processes may exit
	wiped       time.Time            // when a node last lost its disk
	restored    time.Time            // when a backup last replaced the cluster, by its clock
	disruptions []time.Time          // when nodes failed or stopped
	backoff     time.Duration        // how long retries may pause after the faults so far
	snapshots   map[*fleet.Node]snapshot
	kept        []string // the directories of nodes that had to be replaced

	samples   oracle.Model
	retention map[oracle.Kind]time.Duration
	offset    time.Duration // of the nodes' clocks
	archive   archive
	backup    backup
	rules     [3]ruleFile
	alerts    []*alert
	panels    []panel
	notified  int // notifications that were checked
	config    int // the version of prometheus.yml
	level     int // of the formats
	upgraded  bool
}

func newWorld(t *testing.T, s script, total *tally) *world {
	t.Helper()
	w := &world{
		t: t, ctx: untilTimeLimit(t), dir: t.TempDir(), features: s.features, store: s3test.Start(t),
		inbox: startInbox(t), sink: writesink.Start(t),
		began: time.Now(), total: total, growth: growth{}, pastLogs: map[*fleet.Node]string{}, step: &step{},
		doomed: map[*fleet.Node]bool{}, snapshots: map[*fleet.Node]snapshot{}, samples: oracle.Model{},
	}
	w.options = []string{"DUCKDB_THREADS=1", "QUERY_TIMEOUT=50s", "CLOCK_OFFSET_FILE=" + w.writeFile("clock", "0s")}
	w.options = append(w.options, "POSTGRES_PORT=0", fmt.Sprint("SERIES_PER_METRIC_MAX=", seriesPerMetricMax))
	w.options = append(w.options, "AUTH_TOKEN="+node.Token, "TOKENS_FILE="+w.writeTokens())
	for name, value := range w.store.Env() {
		w.options = append(w.options, name+"="+value)
	}
	o := fleet.Options{
		Binary: nodetest.Binary(), Folder: w.dir,
		Direct:      !w.has("proxies"),
		Environment: append([]string{"SHARDS=2", "METRIC_SPREAD=2"}, w.options...),
	}
	places := strings.NewReplacer("$dir", w.dir, "$inbox", w.inbox.url)
	for _, f := range features {
		for _, option := range f.options {
			if w.has(f.name) {
				o.Environment = append(o.Environment, places.Replace(option))
			}
		}
	}
	if w.isSending() {
		o.Environment = append(o.Environment, "ENABLE_FEATURE=remote-write-sender")
	}
	if w.has("cluster") {
		o.Workers = 2
		if w.has("four-nodes") {
			o.Workers = 3
		}
	}
	var err error
	w.Fleet, err = fleet.New(w.ctx, o)
	must(t, err)
	t.Cleanup(func() { must(t, w.Close()) })
	for _, n := range w.Nodes {
		w.attachDisk(n)
		if !w.has("cluster") {
			n.Role = ""
		}
		if w.has("upgrade") {
			n.Binary = *releaseFlag
		}
	}
	w.writeConfig()
	return w
}

func (w *world) has(feature string) bool { return slices.Contains(w.features, feature) }

// notef adds to the comment of the current step in the script.
func (w *world) notef(format string, args ...any) { w.step.note += " " + fmt.Sprintf(format, args...) }

// unique returns a name that the run has not used.
func (w *world) unique(prefix string) string {
	w.serial++
	return fmt.Sprint(prefix, "-", w.serial)
}

// writeFile replaces a file atomically, because nodes may be reading it, and returns its path.
func (w *world) writeFile(name, content string) string {
	path := filepath.Join(w.dir, name)
	must(w.t, os.WriteFile(path+".new", []byte(content), 0o600))
	must(w.t, os.Rename(path+".new", path))
	return path
}

func pick[T any](w *world, from ...T) T { return from[w.rand.IntN(len(from))] }

func (w *world) oneIn(n int) bool { return w.rand.IntN(n) == 0 }
