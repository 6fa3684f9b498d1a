package plugins

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/targetgroup"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/finder"
	"github.com/raftmetrics/raftmetrics/tests/support/kubemock"
)

// logged has the log lines of all tests, since client-go has one logger for the process.
var logged lines

type lines struct{ sync.Map }

func (l *lines) Write(p []byte) (int, error) {
	l.Store(string(p), nil)
	return len(p), nil
}

// jobs is a finder with one job for each of some discoveries. Nothing is scraped.
type jobs struct {
	*finder.Finder
	t *testing.T
}

func discover(t *testing.T, discoveries ...string) jobs {
	t.Helper()
	text := []byte("scrape_configs:\n")
	for i, d := range discoveries {
		text = fmt.Appendf(text, "- {job_name: '%d', %s}\n", i, d)
	}
	logger := promconfig.NewLogger(slog.NewTextHandler(&logged, nil))
	source := promconfig.NewSource(filepath.Join(t.TempDir(), "prometheus.yml"), logger)
	if err := source.Use(text, nil, nil); err != nil || len(source.Current().Skipped) > 0 {
		t.Fatal(err, source.Current().Skipped)
	}
	f, err := finder.New(logger)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	sets := map[string]discovery.Configs{}
	for _, job := range source.Current().Config.ScrapeConfigs {
		sets[job.JobName] = job.ServiceDiscoveryConfigs
	}
	f.Use(t.Context(), sets)
	return jobs{f, t}
}

// await waits until a job has targets with these ports, and a failure with this text, or none if it is empty.
func (j jobs) await(job int, ports, failure string) {
	j.t.Helper()
	for deadline := time.After(2 * time.Minute); ; {
		var found []string
		for _, g := range j.Groups()[strconv.Itoa(job)] {
			for _, target := range g.Targets {
				found = append(found, strings.TrimPrefix(string(target[model.AddressLabel]), "127.0.0.1:"))
			}
		}
		slices.Sort(found)
		err := j.Failures()[strconv.Itoa(job)]
		failsAsWanted := (err == nil) == (failure == "") && strings.Contains(fmt.Sprint(err), failure)
		if strings.Join(found, " ") == ports && failsAsWanted {
			return
		}
		select {
		case <-j.Updates():
		case <-deadline:
			j.t.Fatalf("job %d has the ports %v and the failure %v, want %q and %q", job, found, err, ports, failure)
		}
	}
}

func pod(name string, port uint16) kubemock.Object {
	return kubemock.Pod(name, "node", netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port))
}

func role(name, server string) string {
	return fmt.Sprintf("kubernetes_sd_configs: [{role: %s, api_server: %q}]", name, server)
}

func TestPodsComeMoveAndGo(t *testing.T) {
	t.Parallel()
	server := kubemock.New(t)
	server.Put(pod("a", 1))
	j := discover(t, role("pod", server.URL()))
	j.await(0, "1", "")
	server.Put(pod("b", 2), pod("a", 3))
	j.await(0, "2 3", "")
	server.Delete(pod("b", 2))
	j.await(0, "3", "")
	if got := server.Lists(); got != 1 {
		t.Errorf("%d lists, want one and a watch", got)
	}
	server.Expire(pod("a", 3), pod("c", 4))
	for !slices.ContainsFunc(j.Groups()["0"], func(g *targetgroup.Group) bool { return g.Source == "pod/default/c" }) {
		if err := j.Failures()["0"]; err != nil {
			t.Fatalf("an expired watch is a failure: %v", err)
		}
		select {
		case <-j.Updates():
		case <-time.After(time.Minute):
			t.Fatal("no list follows an expired watch")
		}
	}
	j.await(0, "4", "")
}

func TestEndpointSlices(t *testing.T) {
	t.Parallel()
	server := kubemock.New(t)
	a, b := pod("a", 1), pod("b", 2)
	server.Put(a, b, kubemock.EndpointSlice("web-1", a))
	j := discover(t, role("endpointslice", server.URL()))
	j.await(0, "1", "")
	if got := j.Groups()["0"][0].Targets[0]["__meta_kubernetes_pod_name"]; got != "a" {
		t.Errorf("the target has the labels of the pod %q", got)
	}
	server.Put(kubemock.EndpointSlice("web-2", b))
	j.await(0, "1 2", "")
	server.Delete(kubemock.EndpointSlice("web-1", a))
	j.await(0, "2", "")

	denying := kubemock.New(t)
	denying.Allow(func(_, resource string) bool { return resource != "endpointslices" })
	discover(t, role("endpointslice", denying.URL())).await(0, "", `cannot list resource "endpointslices"`)
}

func TestShownConfigurationHasNoSecrets(t *testing.T) {
	t.Parallel()
	const file = `scrape_configs:
- job_name: a
  consul_sd_configs: [{server: "u:hunter2@localhost", token: hunter2, username: u, password: hunter2}]
  docker_sd_configs: [{host: "tcp://u:hunter2@localhost", filters: [{name: label, values: [team=shop]}]}]
  kubernetes_sd_configs: [{role: pod, api_server: "http://u:hunter2@localhost/?token=hunter2", bearer_token: hunter2}]
`
	source := promconfig.NewSource("prometheus.yml", slog.New(slog.DiscardHandler))
	if err := source.Use([]byte(file), nil, nil); err != nil || len(source.Failures()) > 0 {
		t.Fatal(err, source.Failures())
	}
	text, err := source.Current().Redacted()
	if err != nil || strings.Contains(text, "hunter2") || !strings.Contains(text, "team=shop") {
		t.Error(text, err)
	}
}

func TestAPIServerRestarts(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the backoff of client-go")
	}
	t.Parallel()
	server := kubemock.New(t)
	server.Put(pod("a", 1))
	j := discover(t, role("pod", server.URL()), role("node", server.URL()))
	j.await(0, "1", "")
	server.Put(pod("b", 2))
	j.await(0, "1 2", "")
	server.Stop()
	j.await(0, "1 2", "is unreachable")
	j.await(1, "", "127.0.0.")
	server.Expire(pod("a", 1), pod("c", 3))
	server.Start()
	j.await(0, "2 3", "")
	j.await(1, "", "") // It recovers without any object.
}

func TestRBACDeniesOneResource(t *testing.T) {
	t.Parallel()
	server := kubemock.New(t)
	server.Put(pod("a", 1), kubemock.Endpoints("web", pod("a", 1)))
	server.Allow(func(_, resource string) bool { return resource != "services" })
	j := discover(t, role("endpoints", server.URL()), role("pod", server.URL()))
	j.await(0, "", `cannot list resource "services"`)
	j.await(1, "1", "")
	server.Allow(nil)
	j.await(0, "1", "")
	for line := range logged.Range {
		if text := fmt.Sprint(line); strings.Contains(text, "level=ERROR") && strings.Contains(text, "cannot list") {
			return
		}
	}
	t.Error("the error of client-go is not in the log")
}

func TestKubernetesFailuresNameTheirCause(t *testing.T) {
	t.Parallel()
	server := kubemock.New(t)
	server.Put(pod("a", 1))
	server.Allow(func(verb, _ string) bool { return verb == "list" })
	untrusted := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(untrusted.Close)
	j := discover(t, role("pod", server.URL()), role("pod", untrusted.URL))
	j.await(0, "1", `cannot watch resource "pods"`)
	j.await(1, "", "unknown authority")
}

func TestKubeconfigThatAppears(t *testing.T) {
	t.Parallel()
	server, file := kubemock.New(t), filepath.Join(t.TempDir(), "kubeconfig")
	j := discover(t, fmt.Sprintf("kubernetes_sd_configs: [{role: pod, kubeconfig_file: %q}]", file))
	j.await(0, "", "no such file")
	text := fmt.Sprintf("{current-context: a, contexts: [{name: a, context: {cluster: a}}], "+
		"clusters: [{name: a, cluster: {server: %q}}]}", server.URL())
	if err := os.WriteFile(file+".new", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(file+".new", file); err != nil { // An empty file would select the client's defaults.
		t.Fatal(err)
	}
	j.await(0, "", "")
}

// TestDockerAndConsul runs discoveries against a server that has one target, with a port that changes.
func TestDockerAndConsul(t *testing.T) {
	t.Parallel()
	responses := map[string]string{ // by the last element of the path
		"_ping": `{}`, "networks": `[]`,
		"json": `[{"Id": "c", "Names": ["/web"], "Ports": [{"PrivatePort": PORT, "Type": "tcp"}],
			"NetworkSettings": {"Networks": {"bridge": {"IPAddress": "127.0.0.1"}}}}]`,
		"nodes": `[{"ID": "n", "Status": {"Addr": "127.0.0.1"}}]`,
		"self":  `{"Config": {"Datacenter": "a"}}`, "services": `{"web": []}`,
		"web": `[{"Node": {"Address": "127.0.0.1"}, "Service": {"Service": "web", "Port": PORT}}]`,
	}
	var port atomic.Int32 // 0: the server fails
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		current := strconv.Itoa(int(port.Load()))
		for name, value := range map[string]string{
			"Content-Type": "application/json", "Api-Version": "1.47", "X-Consul-Index": current,
			"X-Consul-LastContact": "0",
		} {
			w.Header().Set(name, value)
		}
		if current == "0" {
			w.WriteHeader(http.StatusForbidden)
			_ = json.NewEncoder(w).Encode(map[string]string{"message": "not for you"})
			return
		}
		_, _ = w.Write([]byte(strings.ReplaceAll(responses[path.Base(r.URL.Path)], "PORT", current)))
	}))
	t.Cleanup(server.Close)
	port.Store(1)
	docker := fmt.Sprintf("refresh_interval: 100ms, host: %q", server.URL)
	consul := fmt.Sprintf("refresh_interval: 100ms, server: %q", server.Listener.Addr())
	j := discover(t, "docker_sd_configs: [{"+docker+"}]", "consul_sd_configs: [{"+consul+"}]",
		"consul_sd_configs: [{services: [web], "+consul+"}]",
		"dockerswarm_sd_configs: [{role: nodes, port: 9, "+docker+"}]")
	expect := func(ports, failure string, jobs int) {
		t.Helper()
		for job := range jobs {
			j.await(job, ports, failure)
		}
	}
	expect("1", "", 3)
	j.await(3, "9", "")
	port.Store(2)
	expect("2", "", 3)
	port.Store(0)
	expect("2", "not for you", 3)
	port.Store(3)
	expect("3", "", 1) // Consul's discoverer sleeps for 15 seconds after an error.
}
