package failover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

const (
	ethernetMTU = 1500
	jumboMTU    = 9000

	healMax        = 90 * time.Second // on a busy machine
	connectionsMax = 200
)

// site is a control node, two workers and a load balancer on one bridge.
type site struct {
	t        *testing.T
	subnet   string // such as "10.1.0."; the nodes are 1 to 3, the load balancer and the test 254
	machines []*machine
	balancer *node.Client

	bulkWrites atomic.Int64
}

var sites atomic.Int64

// newSite builds the network and the disks. Nothing runs yet.
func newSite(t *testing.T, mtu int, environment ...string) *site {
	t.Helper()
	tool.Find(t, "nft", "nftables")
	number := sites.Add(1)
	s := &site{t: t, subnet: fmt.Sprintf("10.%d.0.", number)}
	bridge := fmt.Sprint("site", number)
	run(t, "ip link add name %s up type bridge", bridge)
	run(t, "ip address add %s254/24 dev %s", s.subnet, bridge)
	for i, name := range []string{"c1", "w1", "w2"} {
		role := []string{"NODE_ROLE=worker"}
		if i == 0 {
			role = []string{"NODE_ROLE=control", fmt.Sprintf("WORKER_HOSTS=%[1]s2:8080,%[1]s3:8080", s.subnet)}
		}
		m := &machine{
			site: s, name: name, namespace: bridge + name, ip: fmt.Sprint(s.subnet, i+1),
			binary: *binaryFlag, environment: append(role, environment...),
		}
		m.build(bridge, mtu)
		s.machines = append(s.machines, m)
	}
	return s
}

// start returns once the cluster is healthy, and its leaders are where they stay.
func (s *site) start() {
	for _, m := range s.machines {
		m.start()
	}
	s.awaitReady()
	s.awaitLeaders()
}

// awaitLeaders returns once the leaders are where they stay.
func (s *site) awaitLeaders() {
	s.await(func(ctx context.Context) error {
		var view fleet.View
		if err := s.machines[0].client.Get(ctx, "/cluster", &view); err != nil {
			return err
		}
		if leaders := view.Leaders(); leaders["c1"] > 0 || leaders["w1"] != leaders["w2"] || view.Meta.Leader != "c1" {
			return fmt.Errorf("the leaders are %v, and %s in the meta group", leaders, view.Meta.Leader)
		}
		return view.Whole(len(s.machines), 0)
	})
}

// balance starts the load balancer.
func (s *site) balance() {
	t := s.t
	shipped, err := os.ReadFile("../../deploy/haproxy.cfg")
	must(t, err)
	address := s.subnet + "254:80"
	config := strings.NewReplacer("10.0.0.", s.subnet, "bind :80", "bind "+address).
		Replace(node.WithoutForwarding(string(shipped)))
	path := filepath.Join(t.TempDir(), "haproxy.cfg")
	must(t, os.WriteFile(path, []byte(config), 0o600))
	haproxy := tool.Find(t, "/usr/sbin/haproxy", "haproxy")
	process, err := node.Spawn(t.Context(), haproxy, nil, "-db", "-n", "400", "-f", path)
	must(t, err)
	t.Cleanup(process.Kill)
	s.balancer = node.NewClient("http://"+address, connectionsMax)
	s.await(func(ctx context.Context) error { return s.balancer.Get(ctx, "/health", new(any)) })
}

func (s *site) awaitReady() {
	for _, m := range s.machines {
		s.await(func(ctx context.Context) error {
			if !m.isReady(ctx) {
				return errors.New(m.name + " is not ready")
			}
			return nil
		})
	}
}

func (s *site) await(ok func(context.Context) error) {
	s.t.Helper()
	must(s.t, fleet.Await(s.t.Context(), healMax, ok))
}

// pause lets the cluster run.
func (s *site) pause(d time.Duration) { must(s.t, fleet.Pause(s.t.Context(), d)) }

// total adds up a metric over all nodes.
func (s *site) total(metric string) (total int) {
	for _, m := range s.machines {
		total += m.total(metric)
	}
	return total
}

// blamesMTU reports whether a node has logged that a link lost its padding.
func (s *site) blamesMTU() bool {
	for _, m := range s.machines {
		if strings.Contains(m.process.Log(), "carries small packets") {
			return true
		}
	}
	return false
}
