package e2e

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tmpfs"
)

var releaseFlag = flag.String("release", "", "the program of the last release, for an upgrade or a benchmark")

const (
	membershipGuide = "operations/membership"
	backupGuide     = "operations/backup"
	growth          = "Growing a single node into a cluster"
	intoService     = "Put the new node into service"
)

// runbook is a task of an operator.
type runbook struct {
	follow      func(*production) // brings the situation about, and types the procedure
	isSingle    bool              // it begins with one node instead of three
	isQuick     bool              // it runs without LONG=1
	fromRelease bool
}

var runbooks = map[string]runbook{
	"Renew certificates":        {follow: renewCertificates},
	"Rotate the cluster secret": {follow: rotateSecret},
	"Rotate the admin token":    {follow: rotateToken},
	"Client certificates":       {follow: requireCertificates},
	"Set a retention":           {follow: setRetention},
	"Set up the archive":        {follow: setUpArchive},
	"Migrate from Prometheus":   {follow: migrate},
	"Move a node":               {follow: moveNode},
	"Replace a dead node":       {follow: replaceNode, isQuick: true},
	"Remove a node":             {follow: removeNode},
	"Lose two of three":         {follow: loseQuorum},
	"Restore three nodes":       {follow: restoreCluster, isQuick: true},
	"Too many series":           {follow: dropSeries},
	"Full disk":                 {follow: freeDisk},
	"Repair a sealed file":      {follow: repairSealedFile, isSingle: true},
	"Give up damaged days":      {follow: giveUpDays, isSingle: true},
	"Grow a single node":        {follow: grow, isSingle: true},
	"Merge three clusters":      {follow: mergeClusters, isSingle: true},
	"Merge three clones":        {follow: mergeClones, isSingle: true},
	"Grow to six nodes":         {follow: growToSix},
	"Workers among controls":    {follow: replaceWorkers, fromRelease: true},
	"Add a worker":              {follow: addWorker, isSingle: true},
	"Full disks under load":     {follow: fillDisksUnderLoad},
	"Too full to start":         {follow: refillFullNode},
	"Enable TLS":                {follow: enableTLS},
	"Compromised machine":       {follow: removeCompromised},
	"Reshard":                   {follow: reshard},
	"Report a bug":              {follow: reportBug},
	"Upgrade":                   {follow: upgrade, fromRelease: true},
}

func (r runbook) test(t *testing.T) {
	if !r.isQuick {
		tier.Long(t)
	}
	t.Parallel()
	program, machines := "", 3
	if r.isSingle {
		machines = 1
	}
	if r.fromRelease {
		if program = *releaseFlag; program == "" {
			t.Fatal("-release is missing")
		}
	}
	p := newProduction(t, program, machines)
	r.follow(p)
	p.checkService()
	p.checkFalseAlarms()
}

func renewCertificates(p *production) {
	p.run(`(eval "$(declare -f sign_certificate | sed 's/-days 365/-days 2/')"
		for host in $hosts; do issue_certificate $host; done)`)
	const lastsAMonth = "openssl s_client -connect $host:8080 2>/dev/null | openssl x509 -checkend 2592000"
	p.await("for host in $hosts; do "+lastsAMonth+" | grep 'will expire'; done", "")
	p.follow("access", "Renewing certificates")
	p.await("for host in $hosts; do "+lastsAMonth+"; done", "")
}

// requireCertificates undoes the step afterwards, since the clients of checkService have only tokens.
func requireCertificates(p *production) {
	p.follow(productionGuide, "Optional: require client certificates")
	p.run("raftmetrics status 2>&1 | grep 'rejected the connection'")
	p.run(`for host in $hosts; do
		set_options $host TLS_CLIENT_CA_FILE=
		ssh root@$host systemctl restart raftmetrics
	done`)
}

// rotateSecret ends with a new node, which only the new secret admits.
func rotateSecret(p *production) {
	old := p.read("cluster-secret")
	p.follow("access", "Rotating the cluster secret")
	p.follow(membershipGuide, "Add a node")
	p.run("ssh root@10.0.0.4 'grep -v " + old + " /etc/raftmetrics/cluster-secret'")
	p.members = append(p.members, 4)
}

func rotateToken(p *production) {
	old := p.read("token")
	steps := stepsOf(section(p.t, "access", "Rotating the admin token"))
	const onAll = "for host in $hosts; do raftmetrics ls --server https://$host:8080 %s; done"
	p.typeStep(steps[0])
	p.await(fmt.Sprintf(onAll, ""), "")
	p.run(fmt.Sprintf(onAll, "--token "+old))
	p.await(steps[1].typed, "db-1 … AUTH_TOKEN admin 2… db-2 … AUTH_TOKEN admin 2… db-3 … next admin 2…")
	p.typeStep(steps[2])
	p.await(fmt.Sprintf(onAll, "--token "+old+" 2>&1 | grep '^raftmetrics: .*token'"), "")
}

func setRetention(p *production) {
	const prompt = "Delete the expired samples? This cannot be undone. [y/N] y"
	p.followText(substitute(p.t, section(p.t, "operations/retention", "Limit the age"), "No sample would expire.",
		fmt.Sprintf("… %d …\n   %s", oldDays*samplesPerDay, prompt)))
	p.samples -= oldDays * samplesPerDay
}

func setUpArchive(p *production) {
	p.same = showsWords
	p.follow("operations/archive", "Archive to a directory")
	p.run("find /srv/archive -name '*.parquet' | grep .")
}

// migrate gives the flags of each serve command to all nodes, as the page says. TestMigration checks the notifications.
func migrate(p *production) {
	m := newMigration(p.t, p.inbox.smtp, serveApplication(p.t, &atomic.Int64{}))
	p.run("raftmetrics rules rm drill") // Prometheus lacks it, which the comparison reports.
	before := time.Now()
	awaitScrapeAfter(p.t, m.client(m.prometheus), before)
	steps := strings.NewReplacer("http://localhost:8080", p.url(1), node.Token, p.read("token")).
		Replace(strings.Join(m.steps[:6], "\n"))
	for _, e := range examples(steps) {
		switch words := strings.Fields(strings.ReplaceAll(e.typed, "\\\n", "")); {
		case words[0] == "systemctl":
			m.systemctl(words[1], words[2:]...)
		case strings.HasPrefix(e.typed, "raftmetrics serve"):
			p.mu.Lock()
			p.mu.flags = words[2:]
			p.mu.Unlock()
			p.run("for host in $hosts; do ssh root@$host systemctl restart raftmetrics; done; await_healthy 10.0.0.1")
		case strings.HasPrefix(e.typed, "raftmetrics compare"):
			p.await(e.typed, e.printed)
		default:
			p.typeStep(e)
		}
	}
	p.await(fmt.Sprintf("raftmetrics query capacity --agg max --to %d", before.Unix()+2), "MAX 10")
	p.run("raftmetrics export --silences | grep Silenced && raftmetrics rules set drill drill.yml")
}

func moveNode(p *production) {
	p.follow(membershipGuide, "Moving a node to another machine")
	p.members = []int{1, 2, 4}
}

func replaceNode(p *production) {
	p.destroy(3)
	p.writeDay(1)
	p.await("raftmetrics node list -o csv | grep db-3,control,silent", "")
	p.follow(membershipGuide, "Replacing a failed node")
	p.members = []int{1, 2, 4}
}

// removeNode removes the node that makes the backups and gets the commands.
func removeNode(p *production) {
	p.follow(membershipGuide, "Add a node")
	p.await("raftmetrics status", "HEALTHY 4 nodes…")
	p.await("raftmetrics node ls -o json | grep -o makes_backups | wc -l", "1")
	p.follow(membershipGuide, "Remove a node")
	p.members = []int{2, 3, 4}
}

func grow(p *production) {
	p.follow(membershipGuide, growth)
	p.members = []int{1, 2, 3}
}

func loseQuorum(p *production) {
	p.await("raftmetrics verify", "") // The survivor has all writes.
	p.destroy(2, 3)
	p.follow(backupGuide, "Disaster recovery", intoService)
	grow(p)
}

// restoreCluster has an older backup whose name sorts last.
func restoreCluster(p *production) {
	old := p.awaitBackup()
	p.run("cp " + old + " " + filepath.Dir(old) + "/audit.json")
	p.writeDay(1)
	p.awaitBackup()
	p.destroy(1, 2, 3)
	p.run("hosts=10.0.0.1")
	p.follow(productionGuide, "4. Install and start the nodes")
	p.follow(backupGuide, "Restore and resharding", intoService)
	grow(p)
}

// reshard has clients write until the load balancer stops. Every acknowledged write must reach the new cluster.
func reshard(p *production) {
	c := p.balance()
	c.during("before", 0, func() {})
	_, err := c.haproxy.Stop()
	p.check(err)
	changing, cleaning, _ := strings.Cut(section(p.t, backupGuide, "Resharding"), "\n5. ")
	p.followText(strings.ReplaceAll(changing, "16", "3"))
	c.startBalancer()
	c.during("afterwards", 0, func() { p.followText(cleaning) })
	c.checkWrites()
}

func dropSeries(p *production) {
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		for user := range 6000 {
			_, _ = fmt.Fprintf(w, "logins{user=\"%d\"} 1\n", user)
		}
		_, _ = fmt.Fprintln(w, `logins{kind="service"} 7`)
	}))
	p.t.Cleanup(target.Close)
	job := fmt.Sprintf(
		"scrape_configs:\n - job_name: app\n   scrape_interval: 2s\n   static_configs: [{targets: [%q]}]\n",
		target.Listener.Addr(),
	)
	p.write(p.t, "prometheus.yml", job)
	p.run(`for host in $hosts; do
		put_files $host prometheus.yml
		set_options $host PROMETHEUS_CONFIG=/etc/raftmetrics/prometheus.yml SERIES_PER_METRIC_MAX=1000
		ssh root@$host systemctl restart raftmetrics
	done`)
	p.await("raftmetrics status", "…#series_limit)…\nraftmetrics: the cluster is degraded\n")
	p.await("raftmetrics verify", "")
	finding, rest, _ := strings.Cut(section(p.t, "operations/node", "Too many series"), "```yaml\n")
	rule, deletion, _ := strings.Cut(rest, "```")
	p.followText(finding)
	p.write(p.t, "prometheus.yml", job+rule)
	p.run("for host in $hosts; do put_files $host prometheus.yml; done")
	p.await("raftmetrics promql 'scrape_samples_post_metric_relabeling{job=\"app\"}'", " app 1")
	// With this short interval, markers are often in flight. TestStaleMarkersBringNoDeletedSeriesBack deletes earlier.
	p.await(`raftmetrics promql 'count(logins{user!=""}) or vector(0)'`, "VALUE 0")
	p.followText(substitute(p.t, deletion, "localhost:8080", p.url(1)))
	p.await("raftmetrics promql 'sum(logins)'", "VALUE 7")
}

const noisePerDay = 86400

// writeNoise writes days that are older than those of orders, with values that do not compress.
func (p *production) writeNoise(days int) {
	values := rand.New(rand.NewPCG(1, 1))
	for day := range days {
		var lines strings.Builder
		start := p.daysAgo(100 - day)
		for i := range int64(noisePerDay) {
			fmt.Fprintf(&lines, "noise,n=%d value=%v %d\n", i%shops, values.Float64(), start+i)
		}
		p.writeLines(1, lines.String())
	}
}

func (p *production) wantNoise(days int) {
	p.await("raftmetrics export noise | wc -l", strconv.Itoa(days*noisePerDay))
}

// reserveBytes is the free space below which a disk is full.
const reserveBytes = 512 << 20

// resizeDisks leaves that much space on the disks of some machines. It retries while their files outgrow the size.
func (p *production) resizeDisks(ctx context.Context, freeBytes int64, numbers ...int) {
	for _, number := range numbers {
		data := p.path(number, "var/lib/raftmetrics")
		p.check(fleet.Await(ctx, time.Minute, func(context.Context) error {
			return tmpfs.SetFreeSpace(data, freeBytes)
		}))
	}
}

// mountDisks moves the nodes to disks that can be resized.
func (p *production) mountDisks() {
	for _, number := range p.members {
		data := p.path(number, "var/lib/raftmetrics")
		p.run("host=" + p.host(number))
		p.run("ssh root@$host 'systemctl stop raftmetrics && mkdir old && mv /var/lib/raftmetrics/* old'")
		if err := tmpfs.Mount(data, 4<<30); err != nil {
			p.t.Skipf("a full disk needs the right to mount a tmpfs: %v", err)
		}
		p.t.Cleanup(func() { p.check(tmpfs.Detach(data)) })
		p.check(os.Chmod(data, 0o700))
		p.run("ssh root@$host 'mv old/* /var/lib/raftmetrics' && start_nodes $host && await_healthy $host")
	}
}

// freeDisk moves the nodes to small disks, which old samples have filled.
func freeDisk(p *production) {
	p.mountDisks()
	p.writeNoise(8)
	p.run("raftmetrics flush")
	p.awaitBackup()
	p.eventually(func(ctx context.Context) error { // The nodes may still be deleting temporary files.
		p.resizeDisks(ctx, reserveBytes-2<<20, p.members...)
		return p.attempt(ctx, example{typed: "raftmetrics status | grep disk_full && ! raftmetrics write probe=1"})
	})
	freeing, checking, _ := strings.Cut(section(p.t, "operations/node", "Full disk"), "\n3. ")
	p.followText(freeing)
	p.await("for host in $hosts; do raftmetrics write probe=1 --server https://$host:8080; done", "")
	// The test has too few samples to free as much as health needs.
	p.resizeDisks(p.t.Context(), 4*reserveBytes, p.members...)
	p.followText(checking)
	p.samples -= oldDays * samplesPerDay
}

// damageSealedFile flips a bit in the largest sealed file, after a backup, and returns the error of a query.
func damageSealedFile(p *production) string {
	p.writeNoise(2)
	p.run("raftmetrics flush")
	p.awaitBackup()
	p.run("sudo systemctl stop raftmetrics")
	p.run("sudo sh -c 'ls -S /var/lib/raftmetrics/shards/*/*.sealed' > sealed")
	name := p.path(1, strings.Fields(p.read("sealed"))[0])
	content, err := os.ReadFile(name)
	p.check(err)
	content[len(content)/2] ^= 1
	p.check(os.WriteFile(name, content, 0o600))
	p.run("sudo systemctl start raftmetrics")
	return p.expect(http.StatusInternalServerError, p.url(1)+"/aggregate?metric=noise&agg=p50", p.read("token"), "")
}

func repairSealedFile(p *production) {
	damageSealedFile(p)
	p.follow("operations/damage", "Repair a sealed file from a backup")
	p.wantNoise(2)
}

func giveUpDays(p *production) {
	failure := damageSealedFile(p)
	days := regexp.MustCompile(`\d{4}-\d\d-\d\d`).FindAllString(failure, -1)
	if len(days) == 0 {
		p.t.Fatalf("the error names no day: %s", failure)
	}
	first, last := days[0], days[len(days)-1]
	p.followText(strings.NewReplacer("cpu_usage", "noise", "2025-11-27", first, "2025-11-28", last).
		Replace(section(p.t, "operations/damage", "Give up the damaged days")))
	p.writeNoise(2)
	p.wantNoise(2)
}

// useNewPackage puts the current program into raftmetrics.deb, and keeps the installed one as previous.deb.
func (p *production) useNewPackage() {
	p.write(p.t, "previous.deb", p.read("raftmetrics.deb"))
	p.write(p.t, "raftmetrics.deb", nodetest.Binary())
}

func (p *production) wantProgram(deb string) {
	p.t.Helper()
	for _, number := range p.members {
		p.run(fmt.Sprintf("test /proc/%d/exe -ef $(cat %s)", p.service(number).PID(), deb))
	}
}

// upgrade first tries while a node is down. It then upgrades, rolls back and upgrades again, under load.
func upgrade(p *production) {
	p.useNewPackage()
	p.run("ssh root@10.0.0.3 systemctl stop raftmetrics")
	p.run("if wait_timeout=5s replace_package raftmetrics.deb $hosts 2> errors; then false; fi")
	p.run("grep 'not safe to stop' errors && start_nodes 10.0.0.3 && await_node 10.0.0.3 caught-up")
	p.wantProgram("previous.deb")
	c := p.balance()
	c.during("upgrade", 0, func() { p.run("replace_package raftmetrics.deb $hosts") })
	c.during("rollback", 0, func() { p.follow("operations/upgrade", "Rollback") })
	p.wantProgram("previous.deb")
	p.follow("operations/upgrade", "Upgrade a cluster")
	p.wantProgram("raftmetrics.deb")
	c.checkWrites()
}

// reportBug collects a report while a node is down.
func reportBug(p *production) {
	p.run("raftmetrics query orders; ssh root@10.0.0.2 systemctl stop raftmetrics")
	p.follow("operations/status", "Report a bug")
	p.run(`rm -r report && tar -xzf report.tar.gz && cd report
		grep -q '"shards"' status.json
		grep -q '"message":"starting"' 10.0.0.2-log
		for host in 10.0.0.1 10.0.0.3; do
			grep -q node_id $host-health
			grep -q ^raftmetrics_ $host-metrics
			grep -qF '"slowest":[{' $host-queries
			for profile in heap goroutine cpu; do gzip -t < $host-$profile; done
		done
		cd ..`)
	p.run("if tar -xzOf report.tar.gz | grep -aF -e " + p.agentToken() + " -f token -f cluster-secret; then false; fi")
	p.run("start_nodes 10.0.0.2")
}
