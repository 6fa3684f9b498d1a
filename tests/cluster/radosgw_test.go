package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/radosgw"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// TestRadosgw runs backups and the archive against a real S3 server.
func TestRadosgw(t *testing.T) {
	tier.Long(t)
	s3 := radosgw.Start(t)
	t.Run("fourteen backups", func(t *testing.T) { testFourteenBackups(t, s3) })
	t.Run("archive and schedule", func(t *testing.T) { testArchiveAndSchedule(t, s3) })
}

// optionsFile returns a CONFIG_FILE with these lines.
func optionsFile(t *testing.T, lines []string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "options")
	must(t, os.WriteFile(name, []byte(strings.Join(lines, "\n")), 0o600))
	return name
}

// startBackup starts backup create through a node.
func startBackup(t *testing.T, environment []string, n *fleet.Node, args ...string) *node.Process {
	t.Helper()
	args = append([]string{"backup", "create", "--server", "http://" + n.Address, "--token", node.Token}, args...)
	p, err := node.Spawn(t.Context(), nodetest.Binary(), environment, args...)
	must(t, err)
	t.Cleanup(p.Kill)
	return p
}

// awaitCommand returns the exit code and the output of a command.
func awaitCommand(t *testing.T, p *node.Process) (code int, out string) {
	t.Helper()
	select {
	case <-p.Exited():
	case <-time.After(5 * time.Minute):
		t.Fatalf("the command does not end: %s", p.Log())
	}
	code, _ = p.Wait() // The code says the same.
	return code, p.Log()
}

// storedObjects returns the URLs of the objects with a suffix, ascending, and their total size.
func storedObjects(
	ctx context.Context,
	t *testing.T,
	store outbound.ObjectStore,
	suffix string,
) (urls []string, size int64) {
	t.Helper()
	must(t, store.List(ctx, "", func(o outbound.ObjectInfo) error {
		if strings.HasSuffix(o.Name, suffix) {
			urls = append(urls, store.URL()+"/"+o.Name)
			size += o.Bytes
		}
		return nil
	}))
	slices.Sort(urls)
	return urls, size
}

// nights is a cluster that gets one more day of the metric aged before each backup.
type nights struct {
	t      *testing.T
	s3     *radosgw.Server
	fleet  *fleet.Fleet
	random *rand.Rand
	days   [][agedHosts]hostTotals // what was acknowledged
}

type hostTotals struct{ count, sum float64 }

// writeDay writes integers, whose sums are exact.
func (n *nights) writeDay() {
	const samples = 5000 // of each host
	var totals [agedHosts]hostTotals
	for host := range totals {
		var lines strings.Builder
		for i := range int64(samples) {
			value := n.random.Int64N(1 << 34)
			fmt.Fprintf(&lines, "aged,host=h%d value=%d %d\n", host, value, agedDay(len(n.days)).Unix()+i)
			totals[host].count++
			totals[host].sum += float64(value)
		}
		post(n.t, n.fleet.Nodes[0].Client, "/write?precision=s", lines.String())
	}
	n.days = append(n.days, totals)
}

// seal flushes and compacts, which takes long on a busy machine.
func (n *nights) seal() {
	c := node.NewClient("http://"+n.fleet.Nodes[0].Address, 1).WithTimeout(5 * time.Minute)
	defer c.Close()
	if a, err := c.Do(n.t.Context(), http.MethodPost, "/cluster/flush", ""); err != nil || a.Status != http.StatusOK {
		n.t.Fatalf("flush: %d %s %v", a.Status, a.Body, err)
	}
}

// deleteDay deletes an earlier day of a host, so that its sealed file is rewritten.
func (n *nights) deleteDay() {
	day, host := n.random.IntN(len(n.days)), n.random.IntN(agedHosts)
	post(n.t, n.fleet.Nodes[0].Client, "/api/v1/admin/tsdb/delete_series?"+url.Values{
		"match[]": {fmt.Sprintf(`aged{host="h%d"}`, host)}, "start": {agedDay(day).Format(time.RFC3339)},
		"end": {agedDay(day + 1).Add(-time.Second).Format(time.RFC3339)},
	}.Encode(), "")
	n.days[day][host] = hostTotals{}
}

// checkDays compares each host's samples with what was acknowledged.
func checkDays(t *testing.T, c *node.Client, days [][agedHosts]hostTotals) {
	t.Helper()
	for host := range agedHosts {
		var want hostTotals
		for _, day := range days {
			want.count += day[host].count
			want.sum += day[host].sum
		}
		var a node.Aggregate
		must(
			t,
			c.Get(
				t.Context(),
				"/aggregate",
				&a,
				"metric",
				"aged",
				"tag.host",
				"h"+strconv.Itoa(host),
				"agg",
				"count,sum",
			),
		)
		if got := (hostTotals{*a.Aggregations["count"], *a.Aggregations["sum"]}); got != want {
			t.Errorf("after %d days host %d has %v, want %v", len(days), host, got, want)
		}
	}
}

const nightsKept = 7

func (n *nights) incrementalArgs() []string {
	return []string{"--incremental", "--keep", strconv.Itoa(nightsKept), n.s3.URL("incremental")}
}

// backUp repeats a command while the node is busy with one that was killed.
func (n *nights) backUp(through *fleet.Node, args ...string) (out string) {
	var code int
	for deadline := time.Now().Add(healMax); time.Now().Before(deadline); {
		code, out = awaitCommand(n.t, startBackup(n.t, n.s3.Env(), through, args...))
		if !strings.Contains(out, "making another backup") {
			break
		}
	}
	if code != 0 || strings.Contains(out, "Warning") {
		n.t.Fatalf("%v ended with %d: %s", args, code, out)
	}
	return out
}

// interrupt calls kill once a backup has stored its first shard.
func (n *nights) interrupt(through *fleet.Node, kill func(command *node.Process)) {
	p := startBackup(n.t, n.s3.Env(), through, n.incrementalArgs()...)
	must(n.t, fleet.Await(n.t.Context(), healMax, func(context.Context) error {
		if !strings.Contains(p.Log(), "shard 1") {
			return fmt.Errorf("the backup has not reached its second shard: %s", p.Log())
		}
		return nil
	}))
	kill(p)
	code, _ := awaitCommand(n.t, p)
	n.t.Logf("the interrupted backup ended with %d", code)
}

// disturb causes the fault of a night.
func (n *nights) disturb(night int, through *fleet.Node) {
	switch night {
	case 2, 8:
		n.interrupt(through, (*node.Process).Kill)
	case 4, 12:
		n.interrupt(through, func(*node.Process) { through.Kill() })
		must(n.t, through.Restart(n.t.Context()))
	case 10:
		replaced := n.fleet.Nodes[1] // The backups have copied its replicas since the first night.
		replaced.Kill()
		must(n.t, replaced.Wipe())
		must(n.t, replaced.Restart(n.t.Context()))
	}
	awaitWhole(n.t, n.fleet)
}

func testFourteenBackups(t *testing.T, s3 *radosgw.Server) {
	t.Helper()
	const seed, daysBefore, backups = 1, 10, 14
	f := form(t, 2, "STORAGE=duckdb", "SHARDS=2", "RAFTMETRICS_TEST_SEAL_BYTES=1000000")
	n := &nights{t: t, s3: s3, fleet: f, random: rand.New(rand.NewPCG(seed, 0))}
	for range daysBefore {
		n.writeDay()
	}
	n.seal()
	type acknowledged struct {
		days [][agedHosts]hostTotals
		load map[string]int
	}
	before := map[string]acknowledged{} // by manifest
	var kept []string
	store := s3.Store("incremental")
	l, err := f.StartLoad(t.Context(),
		fleet.LoadOptions{Shards: 2, Spread: 2, Writers: 2, Pace: 200 * time.Millisecond, Tag: "w"})
	must(t, err)
	t.Cleanup(l.Abandon)
	for night := 1; night <= backups; night++ {
		n.writeDay()
		if night%2 == 1 {
			n.seal()
		}
		if night%3 == 0 {
			n.deleteDay()
		}
		note := func(do func()) { // An interrupted backup may have been completed, too.
			state := acknowledged{days: slices.Clone(n.days), load: l.Acks()}
			do()
			kept, _ = storedObjects(t.Context(), t, store, ".json")
			for _, manifest := range kept {
				if _, known := before[manifest]; !known {
					before[manifest] = state
				}
			}
		}
		through := f.Nodes[night%len(f.Nodes)]
		note(func() { n.disturb(night, through) })
		note(func() {
			_, uploaded, _ := strings.Cut(n.backUp(through, n.incrementalArgs()...), "Uploaded ")
			t.Logf("night %d has uploaded %s", night, strings.TrimSpace(uploaded))
		})
		if night > backups-nightsKept {
			n.backUp(through, s3.URL(fmt.Sprintf("tars/%02d.tar", night)))
		}
	}
	must(t, l.Stop(t.Context()))
	if len(kept) != nightsKept {
		t.Fatalf("%v are kept, want %d", kept, nightsKept)
	}

	options := optionsFile(t, s3.Env())
	for i, manifest := range kept {
		dir := filepath.Join(t.TempDir(), "data")
		succeed(t, "backup", "verify", manifest, "--config-file", options)
		succeed(t, "backup", "restore", manifest, "--config-file", options, "--data-dir", dir,
			"--shards", strconv.Itoa(2+i%2))
		single(t, dir, func(c *node.Client) {
			checkDays(t, c, before[manifest].days)
			_, err := l.CheckCopy(t.Context(), c, f.Nodes[0].Client, before[manifest].load)
			must(t, err)
		})
	}
	_, size := storedObjects(t.Context(), t, store, "")
	sealed, _ := storedObjects(t.Context(), t, store, ".sealed")
	tars, tarSize := storedObjects(t.Context(), t, s3.Store("tars"), "")
	succeed(t, "backup", "verify", tars[0], "--config-file", options)
	t.Logf("%d incremental backups with %d sealed files take %d bytes, and %d tar files %d",
		len(kept), len(sealed), size, len(tars), tarSize)
	if len(sealed) == 0 || size > tarSize/2 {
		t.Error("want sealed files, and at most half the size")
	}
}

// testArchiveAndSchedule restores a scheduled backup of a node whose old days are only in the archive.
func testArchiveAndSchedule(t *testing.T, s3 *radosgw.Server) {
	t.Helper()
	f := form(t, 2, append(s3.Env(), "STORAGE=duckdb", "SHARDS=2")...)
	control := f.Node("c1")
	for day := range sealedDays {
		writeAged(t, f, day, samplesOfDay)
	}
	want := aged(t, control.Client, sealedDays)
	server := []string{"--server", "http://" + control.Address, "--token", node.Token}
	succeed(
		t,
		append(
			[]string{"archive", "set", s3.URL("archive"), "--after", "1d", "--keep-local", "1d", "--yes"},
			server...)...)
	must(t, fleet.Await(t.Context(), 5*time.Minute, func(ctx context.Context) error {
		if dropped := droppedBefore(ctx, control); dropped.Before(agedDay(sealedDays)) {
			return fmt.Errorf("only the days before %v are dropped", dropped)
		}
		return nil
	}))
	succeed(t, append([]string{"archive", "verify"}, server...)...)

	control.Kill()
	control.Environment = append(control.Environment, "BACKUP_DIR="+s3.URL("scheduled"), "BACKUP_INCREMENTAL=true")
	must(t, control.Restart(t.Context()))
	must(t, fleet.Await(t.Context(), 5*time.Minute, func(context.Context) error {
		if !strings.Contains(control.Process.Log(), "scheduled backup made") {
			return errors.New("no scheduled backup was made")
		}
		return nil
	}))
	manifests, _ := storedObjects(t.Context(), t, s3.Store("scheduled"), ".json")
	pins, _ := storedObjects(t.Context(), t, s3.Store("archive/pins"), path.Base(manifests[0]))
	if len(pins) != 1 {
		t.Errorf("%v has the pins %v, want one", manifests, pins)
	}
	dir := filepath.Join(t.TempDir(), "data")
	succeed(t, "backup", "restore", manifests[0], "--config-file", optionsFile(t, s3.Env()), "--data-dir", dir)
	restored, err := node.Start(t.Context(), nodetest.Binary(), dir, s3.Env()...)
	must(t, err)
	defer restored.Kill()
	c := restored.NewClient(1)
	defer c.Close()
	if got := aged(t, c, sealedDays); got != want {
		t.Errorf("the restored node returns %s, want %s", got, want)
	}

	wrongKey := append(s3.Env(), "AWS_SECRET_ACCESS_KEY=wrong")
	if _, out := awaitCommand(
		t,
		startBackup(t, wrongKey, control, s3.URL("a.tar")),
	); !strings.Contains(
		out,
		"SignatureDoesNotMatch",
	) {
		t.Errorf("with a wrong key: %s, want the cause", out)
	}
}
