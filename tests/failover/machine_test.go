package failover

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// diskOptions are those of a sound disk.
const diskOptions = "size=3G,nr_inodes=100000"

// machine is a node with its network namespace and its disk.
type machine struct {
	site        *site
	name        string
	namespace   string // also the name of its port on the bridge
	ip          string
	binary      string
	environment []string

	dir     string
	client  *node.Client
	process *node.Process
}

// build connects the machine to the bridge, and mounts its disk.
func (m *machine) build(bridge string, mtu int) {
	t := m.site.t
	run(t, "ip netns add %s", m.namespace)
	run(t, "ip link add name %s up master %s mtu %d type veth peer name eth0 netns %[1]s", m.namespace, bridge, mtu)
	m.run("ip address add %s/24 dev eth0", m.ip)
	m.run("ip link set eth0 up mtu %d gso_max_segs 1", mtu) // The firewall must see packets as a wire carries them.
	m.run("ip link set lo up")
	m.run("nft add table ip faults { chain input { type filter hook input priority 0 ; } ; }")
	m.dir = t.TempDir()
	run(t, "mount -t tmpfs -o mode=0700,%s tmpfs %s", diskOptions, m.dir)
	t.Cleanup(func() { run(t, "umount --lazy --recursive %s", m.dir) })
	m.client = node.NewClient("http://"+m.address(), connectionsMax)
}

func (m *machine) address() string { return net.JoinHostPort(m.ip, "8080") }

// run executes a command in the machine's network.
func (m *machine) run(format string, args ...any) {
	run(m.site.t, "nsenter --net=/run/netns/%s %s", m.namespace, fmt.Sprintf(format, args...))
}

func (m *machine) start() {
	t := m.site.t
	environment := append([]string{
		"NODE_ID=" + m.name, "BIND_ADDR=" + m.ip, "ADVERTISE_ADDR=" + m.address(), "DATA_DIR=" + m.dir,
		"AUTH_TOKEN=" + node.Token, "CLUSTER_SECRET=secret-of-the-nodes",
		"DUCKDB_MEMORY_LIMIT=256MiB", "DUCKDB_THREADS=1",
	}, m.environment...)
	process, err := node.Spawn(t.Context(), "nsenter", environment, "--net=/run/netns/"+m.namespace, m.binary)
	must(t, err)
	m.process = process
	t.Cleanup(func() {
		process.Kill()
		if t.Failed() {
			t.Logf("== %s\n%s", m.name, fleet.WithoutRequests(process.Log()))
		}
	})
}

func (m *machine) peers() (peers []*machine) {
	for _, other := range m.site.machines {
		if other != m {
			peers = append(peers, other)
		}
	}
	return peers
}

func (m *machine) isReady(ctx context.Context) bool {
	response, err := m.client.Do(ctx, http.MethodGet, "/readyz", "")
	return err == nil && response.Status == http.StatusOK
}

// get returns the body of a response of any status.
func (m *machine) get(path string) string {
	response, err := m.client.Do(m.site.t.Context(), http.MethodGet, path, "")
	must(m.site.t, err)
	return response.Body
}

// total adds up the series of one of the node's own metrics.
func (m *machine) total(metric string) (total int) {
	for line := range strings.Lines(m.get("/metrics")) {
		if fields := strings.Fields(line); strings.HasPrefix(line, metric) {
			value, err := strconv.ParseFloat(fields[len(fields)-1], 64)
			must(m.site.t, err)
			total += int(value)
		}
	}
	return total
}
