package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	collector "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// balancerBlocks returns the shipped configuration for HAProxy, and the manual's lines for TLS.
func balancerBlocks(t *testing.T) (config, secure string) {
	t.Helper()
	secure = codeBlock.FindStringSubmatch(section(t, "operations/deploy", "Load balancer with TLS"))[3]
	return readPage(t, "deploy/haproxy.cfg"), secure
}

// traffic sends writes without an idempotency key, and queries, and never repeats one.
type traffic struct {
	*production
	balancer     string
	haproxy      *node.Process
	token        string
	inFlightMax  int          // without a bound, a busy machine would never catch up with the requests
	values       atomic.Int64 // each write has its own
	acknowledged sync.Map
	rejected     sync.Map // by 507
}

func (c *traffic) request(ctx context.Context, isWrite bool) error {
	ctx, cancel := context.WithTimeout(ctx, 6*time.Second)
	defer cancel()
	path, body, value := "/aggregate?metric=orders", "", c.values.Add(1)
	if isWrite {
		path, body = "/metrics", fmt.Sprintf(`{"metric_name":"load","value":%d,"tags":{"n":"%d"}}`, value, value%shops)
	}
	r, err := c.send(ctx, c.balancer+path, c.token, body)
	if err == nil && r.Status >= http.StatusMultipleChoices {
		err = &node.StatusError{Response: r, Request: path}
	}
	if isWrite && r.Status == http.StatusInsufficientStorage {
		c.rejected.Store(strconv.FormatInt(value, 10), true)
	}
	if err == nil && isWrite {
		c.acknowledged.Store(strconv.FormatInt(value, 10), true)
	}
	return err
}

// always is the grace of an event during which any request may fail.
const always = time.Hour

// during sends up to 20 requests a second during an event, and for 10 s after it. Only those within grace may fail.
func (c *traffic) during(name string, grace time.Duration, event func()) {
	var (
		requests                   sync.WaitGroup
		sent, failed, failedWrites atomic.Int64
	)
	ctx, cancel := context.WithCancel(c.t.Context())
	defer func() {
		cancel()
		requests.Wait()
		c.t.Logf(
			"%s: %d of %d requests failed, %d of them writes",
			name,
			failed.Load(),
			sent.Load(),
			failedWrites.Load(),
		)
	}()
	began := time.Now()
	inFlight := make(chan struct{}, c.inFlightMax)
	requests.Go(func() {
		for fleet.Pause(ctx, 50*time.Millisecond) == nil {
			inFlight <- struct{}{}
			requests.Go(func() {
				defer func() { <-inFlight }()
				at, isWrite := time.Since(began), sent.Add(1)%2 == 0
				if err := c.request(context.WithoutCancel(ctx), isWrite); err != nil {
					failed.Add(1)
					if isWrite {
						failedWrites.Add(1)
					}
					if at >= grace {
						c.t.Errorf("%s: the request at %v failed: %v", name, at, err)
					}
				}
			})
		}
	})
	event()
	c.check(fleet.Pause(ctx, 10*time.Second))
}

// balance puts the manual's HAProxy in front of the nodes. It also lists the machines that may be added later.
func (p *production) balance(later ...int) *traffic {
	t := p.t
	p.client.Transport.(*http.Transport).DisableKeepAlives = false //nolint:errcheck // newProduction has set it
	t.Cleanup(p.client.CloseIdleConnections)
	config, secure := balancerBlocks(t)
	var servers strings.Builder
	for _, number := range later {
		fmt.Fprintf(&servers, "    server db-%d 10.0.0.%[1]d:8080\n", number)
	}
	config += servers.String() + "global\n    stats socket ipv4@10.0.0.10:8080 level admin\n"
	p.certifyBalancer()
	c := &traffic{production: p, balancer: p.url(9), token: p.read("token"), inFlightMax: 2}
	c.configureBalancer(substitute(t, config, "    bind :80\n", secure))
	c.startBalancer()
	return c
}

func (p *production) certifyBalancer() {
	p.followText(substitute(p.t, section(p.t, "operations/deploy", "Load balancer with TLS"),
		"DNS:metrics.example.org", "IP:10.0.0.9"))
}

// configureBalancer writes HAProxy's file. It listens on the ninth address with TLS, and on the eleventh without.
func (c *traffic) configureBalancer(config string) {
	places := strings.NewReplacer("bind :443", "bind 10.0.0.9:8080", "bind :80", "bind 10.0.0.11:8080",
		"/etc/haproxy", c.folder)
	c.write(c.t, "haproxy.cfg", c.names.Replace(places.Replace(config)))
}

// startBalancer runs HAProxy as its service does, and waits until a write passes.
func (c *traffic) startBalancer() {
	program := tool.Find(c.t, "/usr/sbin/haproxy", "haproxy")
	haproxy, err := node.Spawn(c.t.Context(), program, nil, "-W", "-db", "-n", "400", "-f", c.folder+"/haproxy.cfg")
	c.check(err)
	c.t.Cleanup(func() {
		haproxy.Kill()
		if c.t.Failed() {
			c.t.Log(haproxy.Log())
		}
	})
	c.haproxy = haproxy
	c.eventually(func(ctx context.Context) error { return c.request(ctx, true) })
}

// reloadBalancer returns once HAProxy uses another configuration.
func (c *traffic) reloadBalancer(config string) {
	before := len(c.haproxy.Log())
	c.configureBalancer(config)
	c.eventually(func(context.Context) error {
		_, since, hasBegun := strings.Cut(c.haproxy.Log()[before:], "Reloading HAProxy")
		if !hasBegun { // It ignores the signal while it is starting.
			c.check(c.haproxy.Signal(syscall.SIGUSR2))
		}
		if !strings.Contains(since, "Loading success") {
			return errors.New("HAProxy has not reloaded")
		}
		return nil
	})
}

// takeOut has the load balancer send nothing more to a machine.
func (c *traffic) takeOut(number int) {
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(c.host(10), c.port), listeningMax)
	c.check(err)
	defer func() { _ = conn.Close() }()
	c.check(conn.SetDeadline(time.Now().Add(listeningMax)))
	_, err = fmt.Fprintf(conn, "disable server raftmetrics/db-%d\n", number)
	c.check(err)
	if reply, err := io.ReadAll(conn); err != nil || strings.TrimSpace(string(reply)) != "" {
		c.t.Fatalf("HAProxy responds %q, %v", reply, err)
	}
}

// TestBalancer restarts, kills and freezes nodes behind HAProxy.
func TestBalancer(t *testing.T) {
	tier.Long(t)
	p := newProduction(t, "", 3)
	c := p.balance()
	c.checkGRPC()
	c.inFlightMax = 200 // Requests that a frozen node holds must not delay the others.
	c.during("rolling restart", 0, func() { p.run("restart_nodes $hosts") })
	c.during("kill", 5*time.Second, p.service(2).Kill)
	c.during("return", 0, func() { p.run("start_nodes 10.0.0.2 && await_healthy 10.0.0.2") })
	c.during("freeze", 5*time.Second, func() { p.check(p.service(3).Signal(syscall.SIGSTOP)) })
	p.check(p.service(3).Signal(syscall.SIGCONT))
	p.checkService()
	c.checkWrites()
}

// checkGRPC exports through the load balancer. A rejection must arrive with its status, by which clients decide whether
// to retry.
func (c *traffic) checkGRPC() {
	roots := c.client.Transport.(*http.Transport).TLSClientConfig.RootCAs //nolint:errcheck // newProduction has set it
	conn, err := grpc.NewClient(strings.TrimPrefix(c.balancer, "https://"),
		grpc.WithTransportCredentials(credentials.NewClientTLSFromCert(roots, "")))
	c.check(err)
	defer func() { c.check(conn.Close()) }()
	for token, want := range map[string]codes.Code{c.token: codes.OK, "a-wrong-token": codes.Unauthenticated} {
		ctx := metadata.AppendToOutgoingContext(c.t.Context(), "authorization", "Bearer "+token)
		_, err := collector.NewMetricsServiceClient(conn).Export(ctx, &collector.ExportMetricsServiceRequest{})
		if status.Code(err) != want {
			c.t.Errorf("an export over gRPC: %v, want %v", err, want)
		}
	}
}

// checkWrites checks that each acknowledged write is stored once, and no rejected one.
func (c *traffic) checkWrites() {
	p, t := c.production, c.t
	p.run("raftmetrics sql 'SELECT value::BIGINT FROM \"load\"' -o csv > values")
	stored := map[any]bool{}
	for _, value := range strings.Split(p.read("values"), "\n")[1:] {
		if stored[value] {
			t.Errorf("write %s is stored twice", value)
		}
		stored[value] = true
	}
	for value := range c.rejected.Range {
		if stored[value] {
			t.Errorf("write %s was rejected, but is stored", value)
		}
	}
	acknowledged := 0
	for value := range c.acknowledged.Range {
		acknowledged++
		if !stored[value] {
			t.Errorf("write %s is lost", value)
		}
	}
	t.Logf("%d writes were acknowledged, and %d are stored", acknowledged, len(stored))
}
