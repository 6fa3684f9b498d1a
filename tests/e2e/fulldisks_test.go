package e2e

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// fillDisksUnderLoad fills one disk, then two, then all, while clients write through the load balancer.
func fillDisksUnderLoad(p *production) {
	p.mountDisks()
	c := p.balance()
	c.during("one disk is full", 0, func() {
		p.resizeDisks(p.t.Context(), reserveBytes/2, 3)
		p.await("raftmetrics status -o table | grep -q 'on db-3: .*writes continue'", "")
		p.await("raftmetrics node ls -o csv | grep ^db-3 | cut -d, -f7", "0") // It leads no shard.
	})
	c.during("it has no byte left", 0, func() {
		p.resizeDisks(p.t.Context(), 0, 3)
		p.check(fleet.Pause(p.t.Context(), 30*time.Second))
	})
	c.during("it is freed", 0, func() { p.freeDisks(3) })

	for _, full := range [][]int{{2, 3}, {1, 2, 3}} {
		c.during(fmt.Sprint("the disks of ", full, " are full"), always, func() {
			p.writeLines(1, "unwanted value=1")
			p.resizeDisks(p.t.Context(), reserveBytes/2, full...)
			p.awaitRejections(full)
			p.expect(http.StatusOK, c.balancer+"/aggregate?metric=orders", p.read("token"), "")
			p.run("raftmetrics rm unwanted --yes")
			p.freeDisks(full...)
		})
		c.during("they are freed", 0, func() {})
	}
	p.await("raftmetrics verify", "")
	c.checkWrites()
}

// refillFullNode begins with a node that samples have left no space to start, so that a deletion does not reach it.
func refillFullNode(p *production) {
	p.mountDisks()
	p.writeNoise(2)
	p.run("raftmetrics flush; ssh root@10.0.0.3 systemctl stop raftmetrics")
	// The blocks after the end of a sealed file stand in for months of samples.
	p.run(`ssh root@10.0.0.3 'set -- /var/lib/raftmetrics/shards/*/*.sealed; fallocate -n -o 64M -l 1200M $1'`)
	p.resizeDisks(p.t.Context(), 1<<20, 3)
	p.run("start_nodes 10.0.0.3")
	const waits = `curl -H "Authorization: Bearer $AUTH_TOKEN" https://10.0.0.3:8080/health | grep -q 'Full disk'`
	p.await(waits, "")

	emptying := stepsOf(section(p.t, "operations/node", "Empty a node"))[0].typed
	mistaken := strings.NewReplacer("10.0.0.3", "10.0.0.2", "safe-to-empty", "safe-to-empty --timeout 0")
	p.await("if { "+mistaken.Replace(emptying)+"} 2> errors; then false; fi; grep 'not safe to empty.*db-3' errors", "")
	p.run("ssh root@10.0.0.2 'systemctl is-active --quiet raftmetrics && test -d /var/lib/raftmetrics/raftlog'")

	c := p.balance()
	freeing, checking, _ := strings.Cut(section(p.t, "operations/node", "Full disk"), "\n3. ")
	p.followText(freeing)
	p.samples -= oldDays * samplesPerDay
	p.await(waits, "")
	awaitText(p.t, "raftmetrics/db-3 is DOWN", c.haproxy.Log)
	c.during("the node is refilled", 0, func() {
		p.follow("operations/node", "Empty a node")
		p.followText(checking)
	})
	c.checkWrites()
}

// awaitRejections waits until each node rejects writes and names the full machines, in its response and in its health.
func (p *production) awaitRejections(full []int) {
	var names []string
	for _, number := range full {
		names = append(names, fmt.Sprint("db-", number))
	}
	want := "the disk is full on " + strings.Join(names, ", ")
	for _, number := range p.members {
		p.eventually(func(ctx context.Context) error {
			r, err := p.send(ctx, p.url(number)+"/write", p.agentToken(), "probe value=1")
			if err != nil || r.Status != http.StatusInsufficientStorage || !strings.Contains(r.Body, want) {
				return fmt.Errorf("a write through machine %d: %+v, %w; want %q", number, r, err, want)
			}
			if r, err = p.send(ctx, p.url(number)+"/health", p.read("token"), ""); !strings.Contains(r.Body, want) {
				return fmt.Errorf("the health of machine %d: %+v, %w; want %q", number, r, err, want)
			}
			return nil
		})
	}
}

// freeDisks enlarges the disks of some machines, and waits until the cluster is healthy.
func (p *production) freeDisks(numbers ...int) {
	began := time.Now()
	p.resizeDisks(p.t.Context(), 8*reserveBytes, numbers...)
	p.await("raftmetrics status", "")
	p.t.Logf("healthy %v after the disks of %v were freed", time.Since(began).Round(100*time.Millisecond), numbers)
}
