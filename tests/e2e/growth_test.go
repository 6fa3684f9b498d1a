package e2e

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// forMachine returns a section of the membership guide for another machine than the fourth, with the options of the
// first member.
func (p *production) forMachine(heading string, number int) string {
	return strings.NewReplacer("10.0.0.4", fmt.Sprint("10.0.0.", number), "db-4", fmt.Sprint("db-", number),
		"10.0.0.1", fmt.Sprint("10.0.0.", p.members[0])).Replace(section(p.t, membershipGuide, heading))
}

func (p *production) add(heading string, number int) {
	p.followText(p.forMachine(heading, number))
	p.members = append(p.members, number)
}

// removeFirst removes the first member, which makes the backups and gets the commands.
func (p *production) removeFirst() {
	old, next := p.members[0], p.members[1]
	p.members = p.members[1:]
	var hosts []string
	for _, number := range p.members {
		hosts = append(hosts, fmt.Sprint("10.0.0.", number))
	}
	p.followText(strings.NewReplacer("10.0.0.2 10.0.0.3 10.0.0.4", strings.Join(hosts, " "),
		"10.0.0.1", fmt.Sprint("10.0.0.", old), "db-1", fmt.Sprint("db-", old), "10.0.0.2", fmt.Sprint("10.0.0.", next),
	).Replace(section(p.t, membershipGuide, "Remove a node")))
}

// awaitReplicas waits until the members, in the order of their names, have these numbers of replicas.
func (p *production) awaitReplicas(want ...int) {
	p.t.Helper()
	p.eventually(func(ctx context.Context) error {
		if err := p.attempt(ctx, example{typed: "raftmetrics status -o csv > nodes"}); err != nil {
			return err
		}
		var got []int
		for _, row := range strings.Split(p.read("nodes"), "\n")[1:] {
			copies, err := strconv.Atoi(strings.Split(row, ",")[5])
			p.check(err)
			got = append(got, copies)
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("the nodes have %v replicas, want %v", got, want)
		}
		return nil
	})
	p.t.Logf("the machines %v have %v replicas", p.members, want)
}

// growToSix takes a cluster through its life under load: it grows, renews two machines, loses power, and is restarted
// while a warning stands.
func growToSix(p *production) {
	c := p.balance(4, 5, 6, 7, 8)
	c.during("growth", 0, func() {
		for number := 4; number <= 6; number++ {
			p.add("Add a node", number)
		}
		p.awaitReplicas(1, 1, 1, 1, 1, 1)
	})
	c.during("renewal", 0, func() {
		for number := 7; number <= 8; number++ {
			p.add("Add a node", number)
			c.takeOut(p.members[0])
			p.removeFirst()
		}
		p.awaitReplicas(1, 1, 1, 1, 1, 1)
	})
	c.during("power cut", always, func() {
		for _, number := range p.members {
			p.service(number).Kill()
		}
		p.run("start_nodes $hosts")
		p.awaitReplicas(1, 1, 1, 1, 1, 1)
	})
	const warned = "raftmetrics status -o table | grep -q certificate_expires"
	p.run(`(eval "$(declare -f sign_certificate | sed 's/-days 365/-days 2/')"; issue_certificate 10.0.0.3)`)
	p.await(warned, "")
	c.during("restart with a warning", 0, func() {
		var before []int
		for _, number := range p.members {
			before = append(before, p.service(number).PID())
		}
		p.typeStep(stepsOf(section(p.t, "operations/node", "Restart a cluster"))[0])
		for _, number := range p.members {
			if slices.Contains(before, p.service(number).PID()) {
				p.t.Errorf("machine %d was not restarted", number)
			}
		}
	})
	p.await(warned, "")
	p.run("issue_certificate 10.0.0.3")
	c.checkWrites()
}

// replaceWorkers begins with three control nodes and three workers that have CONTROL_HOSTS. One has failed to restart.
func replaceWorkers(p *production) {
	for number := 4; number <= 6; number++ {
		p.add("Add a worker", number)
	}
	p.awaitReplicas(0, 0, 0, 2, 2, 2)
	p.run(`for host in $hosts; do set_options $host CONTROL_HOSTS=10.0.0.1:8080,10.0.0.2:8080,10.0.0.3:8080; done
		ssh root@10.0.0.6 systemctl stop raftmetrics
		ssh root@10.0.0.6 raftmetrics 2>&1 | grep 'CONTROL_HOSTS is set'`)
	c := p.balance(4, 5, 6)
	c.during("a worker becomes a control node", 0, func() {
		c.takeOut(4)
		p.follow(membershipGuide, "Workers among control nodes")
		p.awaitReplicas(1, 1, 1, 1, 1, 1)
	})
	p.write(p.t, "raftmetrics.deb", nodetest.Binary())
	c.during("restart", 0, func() { p.run("restart_nodes $hosts") })
	c.checkWrites()
}

// addWorker gives a lone control node two workers.
func addWorker(p *production) {
	p.run(`set_options 10.0.0.1 NODE_ROLE=control CLUSTER_SECRET_FILE=/etc/raftmetrics/cluster-secret
		restart_nodes 10.0.0.1 | grep 'will pause'`)
	p.add("Add a worker", 4)
	p.add("Add a worker", 5)
	p.awaitReplicas(2, 2, 2)
}
