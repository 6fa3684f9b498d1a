package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// production is a cluster as docs/operations/cluster.md sets it up, with a rule and samples of the metric orders.
type production struct {
	*workstation
	client   *http.Client
	today    time.Time
	members  []int // the machines that must serve
	samples  int   // that orders must have
	wasSplit bool  // the machines have been separate clusters
}

const (
	productionGuide = "operations/cluster"
	shops           = 32 // series of orders, enough to reach all shards
	samplesPerDay   = 24 * shops
	oldDays         = 3 // of orders, 40 days ago
)

// newProduction installs a program, or the current one if that is "", on one or three machines.
func newProduction(t *testing.T, program string, machines int) *production {
	t.Helper()
	p := &production{workstation: newWorkstation(t, program), members: []int{1, 2, 3}[:machines]}
	p.follow(productionGuide, "1. Create the secrets", "2. Create the certificates", "3. Write the configuration")
	if machines == 1 {
		p.run("hosts=10.0.0.1; sed -i -E '/^(NODE_ROLE|CONTROL_HOSTS|CLUSTER_SECRET_FILE)=/d' raftmetrics.conf")
	}
	p.follow(productionGuide, "4. Install and start the nodes")
	p.follow("operations", "How to read the examples")
	if machines > 1 {
		p.follow(productionGuide, "5. Check the cluster")
	}
	p.await("raftmetrics status", "")
	p.await("raftmetrics monitor", "")
	p.write(t, "drill.yml", "groups: [{name: drill, interval: 1s, rules: [{alert: Drill, expr: drill}]}]")
	p.run("raftmetrics rules set drill drill.yml")

	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM([]byte(p.read("ca.pem")))
	p.client = &http.Client{Timeout: time.Minute, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: authorities}, DisableKeepAlives: true,
	}}
	p.today = time.Now().UTC().Truncate(24 * time.Hour)
	p.writeHistory()
	return p
}

func (p *production) url(number int) string {
	return "https://" + net.JoinHostPort(p.host(number), p.port)
}

// send makes a request, which is a POST if it has a body.
func (p *production) send(ctx context.Context, url, token, body string) (node.Response, error) {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	p.check(err)
	r.Header.Set("Authorization", "Bearer "+token)
	response, err := p.client.Do(r)
	if err != nil {
		return node.Response{}, err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	return node.Response{Status: response.StatusCode, Body: string(text)}, err
}

// expect sends a request, and repeats it only after a 503, as an agent does. It returns the body of the response.
func (p *production) expect(status int, url, token, body string) string {
	p.t.Helper()
	var r node.Response
	p.eventually(func(ctx context.Context) (err error) {
		r, err = p.send(ctx, url, token, body)
		p.check(err)
		if r.Status == http.StatusServiceUnavailable {
			return fmt.Errorf("%s: %s", url, r.Body)
		}
		return nil
	})
	if r.Status != status {
		p.t.Fatalf("%s: status %d, want %d: %s", url, r.Status, status, r.Body)
	}
	return r.Body
}

func (p *production) agentToken() string { return strings.Fields(p.read("tokens"))[2] }

func (p *production) writeLines(number int, lines string) {
	p.t.Helper()
	p.expect(http.StatusNoContent, p.url(number)+"/write?precision=s", p.agentToken(), lines)
}

func (p *production) daysAgo(days int) int64 { return p.today.AddDate(0, 0, -days).Unix() }

func (p *production) writeHistory() {
	for day := range oldDays {
		p.writeDay(40 - day)
	}
	p.writeDay(2)
}

func (p *production) writeDay(ago int) {
	var lines strings.Builder
	start := p.daysAgo(ago)
	for i := range int64(samplesPerDay) {
		fmt.Fprintf(&lines, "orders,shop=%d value=1 %d\n", i%shops, start+i/shops*3600)
	}
	p.writeLines(p.members[0], lines.String())
	p.samples += samplesPerDay
}

// awaitBackup returns the manifest of a scheduled backup that begins after the call.
func (p *production) awaitBackup() (manifest string) {
	p.t.Helper()
	now := time.Now()
	p.eventually(func(context.Context) error {
		names, err := filepath.Glob(p.folder + "/backups/*/*Z.json")
		p.check(err)
		for _, manifest = range names {
			if at, _ := time.Parse("20060102T150405Z.json", filepath.Base(manifest)); at.After(now) {
				return nil
			}
		}
		return fmt.Errorf("no backup since %v: %q", now, names)
	})
	return manifest
}

// destroy puts empty machines in the place of some.
func (p *production) destroy(numbers ...int) {
	for _, number := range numbers {
		p.service(number).Kill()
		p.check(os.RemoveAll(p.path(number, "etc")))
		p.check(os.RemoveAll(p.path(number, "var/lib/raftmetrics")))
	}
}

// checkService checks what must hold after every procedure.
func (p *production) checkService() {
	p.same = shows
	healthy := fmt.Sprintf("HEALTHY %d node… with %d replica…", len(p.members), min(3, len(p.members)))
	p.await("raftmetrics status", healthy)
	for _, number := range p.members {
		url, line := p.url(number), fmt.Sprintf("orders,through=%d value=1 %d", number, time.Now().Unix())
		p.writeLines(number, line)
		p.samples++
		p.expect(http.StatusUnauthorized, url+"/write", node.Token, "orders value=1")
		p.expect(http.StatusBadRequest, strings.Replace(url, "https", "http", 1)+"/series", p.read("token"), "")
		p.expect(http.StatusOK, url+"/ui/", "", "")
		got := p.expect(http.StatusOK, url+"/aggregate?metric=orders&agg=count,sum", p.read("token"), "")
		for _, aggregation := range []string{"count", "sum"} {
			if want := fmt.Sprintf("%q:%d,", aggregation, p.samples); !strings.Contains(
				strings.ReplaceAll(got, "}", ","), want) {
				p.t.Fatalf("machine %d returns %s, want %s", number, got, want)
			}
		}
	}
	p.writeLines(p.members[0], "drill value=1")
	p.run("raftmetrics backup verify " + p.awaitBackup())
	awaitText(p.t, "Drill", func() string { return strings.Join(p.inbox.await(p.t, 1), "") })
	p.await("raftmetrics status", healthy)
	p.t.Logf("%d samples through each of the machines %v", p.samples, p.members)
}

// checkFalseAlarms checks that a procedure looks neither like separate clusters nor like a rejected sender.
func (p *production) checkFalseAlarms() {
	alerts := `ALERTS{alertname="RaftMetricsWritesRejected",alertstate="firing"}`
	if !p.wasSplit {
		alerts += ` or ALERTS{alertname="RaftMetricsHostsOutsideCluster"}`
	}
	p.await("raftmetrics promql 'absent_over_time(("+alerts+")[1h:5s])'", "VALUE 1")
	p.mu.Lock()
	defer p.mu.Unlock()
	isLogged := slices.ContainsFunc(p.mu.started, func(process *node.Process) bool {
		return strings.Contains(process.Log(), "hosts_outside_cluster")
	})
	if isLogged != p.wasSplit {
		p.t.Errorf("a node has logged hosts_outside_cluster: %v, want %v", isLogged, p.wasSplit)
	}
}
