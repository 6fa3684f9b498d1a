package e2e

import (
	"fmt"
	"net/http"
)

// mergeClusters lets each machine start as a single node.
func mergeClusters(p *production) {
	p.run(`for host in 10.0.0.2 10.0.0.3; do
		prepare_node $host 10.0.0.1 BACKUP_DIR= && start_nodes $host && await_healthy $host
		ssh root@$host raftmetrics monitor
	done`)
	merge(p, "is db-1 of another cluster")
}

// mergeClones copies a single node with its history.
func mergeClones(p *production) {
	p.run(`ssh root@10.0.0.1 systemctl stop raftmetrics
	for host in 10.0.0.2 10.0.0.3; do
		prepare_node $host 10.0.0.1 BACKUP_DIR=
		ssh root@10.0.0.1 tar -c /var/lib/raftmetrics | ssh root@$host tar -x
	done`)
	merge(p, "runs on a copy")
}

// merge configures the machines as one cluster, writes through each, and follows the remedy of their problem.
func merge(p *production, problem string) {
	p.wasSplit = true
	p.members = []int{1, 2, 3}
	p.run(`for host in $hosts; do
		set_options $host NODE_ROLE=control CONTROL_HOSTS=10.0.0.1:8080,10.0.0.2:8080,10.0.0.3:8080 \
			CLUSTER_SECRET_FILE=/etc/raftmetrics/cluster-secret
		ssh root@$host systemctl restart raftmetrics
	done`)
	for _, number := range p.members {
		url := p.url(number)
		p.await("raftmetrics status --server "+url,
			problem+"…"+problem+"…#merging-separate-clusters…\nraftmetrics: the cluster is degraded\n")
		p.expect(http.StatusOK, url+"/readyz", "", "")
		p.await("raftmetrics promql raftmetrics_hosts_outside_cluster --server "+url, " 2")
		p.writeLines(number, fmt.Sprintf("orders,shop=0 value=1 %d", p.daysAgo(1)+int64(number)))
		p.samples++
		p.run(fmt.Sprintf("for m in clicks=1 sales=%d; do raftmetrics write $m --time %d --server %s; done",
			number, p.daysAgo(1), url))
		// Each machine has read a counter at slightly different moments.
		p.writeLines(number, fmt.Sprintf("scraped value=%d %d\nscraped value=%d %d",
			1000-number, p.daysAgo(1), 1100-number, p.daysAgo(1)+15))
	}
	steps := stepsOf(section(p.t, membershipGuide, "Merging separate clusters"))
	p.await(steps[0].typed, "") // A scheduled backup, here every ten seconds, can make a manual one fail.
	p.run("mv 10.0.0.2.native whole")
	p.write(p.t, "replace.sh", p.names.Replace(steps[2].typed))
	for _, export := range []string{"true", "touch 10.0.0.2.native", "head -c 500 whole > 10.0.0.2.native"} {
		p.run(export + "; if bash replace.sh; then false; fi; ssh root@10.0.0.2 test ! -e /var/lib/raftmetrics.old")
	}
	p.run("mv whole 10.0.0.2.native")
	p.write(p.t, "mistyped.sh", substitute(p.t, p.names.Replace(steps[1].typed), "|sales", "|sale"))
	p.await("! bash mistyped.sh", "sale has no events")
	for _, step := range steps[1:] {
		p.typeStep(step)
	}
	p.await("raftmetrics query scraped --agg count,increase -o csv", "count,increase 2,100")
	p.await("raftmetrics query clicks --agg count -o csv", "count 3")
	p.await("raftmetrics query sales --agg count,sum -o csv", "count,sum 3,6")
}
