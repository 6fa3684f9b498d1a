package e2e

import (
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// enableTLS begins without TLS. Clients keep sending plain HTTP to the load balancer until the last step.
func enableTLS(p *production) {
	p.run(`for host in $hosts; do
			set_options $host TLS_CERT_FILE= TLS_KEY_FILE=
			ssh root@$host 'rm /etc/raftmetrics/*.pem && systemctl restart raftmetrics'
		done
		unset SSL_CERT_FILE
		RAFTMETRICS_SERVER=http://10.0.0.1:8080
		for host in $hosts; do await_healthy $host; done`)
	plain, secure := balancerBlocks(p.t)
	c := &traffic{
		production: p, balancer: "http://" + net.JoinHostPort(p.host(11), p.port), token: p.read("token"),
		inFlightMax: 4,
	}
	c.configureBalancer(plain)
	c.startBalancer()

	const bind = "    bind :80\n"
	both := substitute(p.t, plain, bind, bind+secure)
	steps := section(p.t, "access", "Enabling TLS in a running cluster")
	c.during("the nodes change", 0, func() {
		p.certifyBalancer()
		c.reloadBalancer(both + codeBlock.FindStringSubmatch(steps)[3])
		p.followText(steps)
		c.reloadBalancer(both)
	})
	c.balancer = p.url(9)
	c.during("the clients have changed", 0, func() { c.reloadBalancer(substitute(p.t, plain, bind, secure)) })
	c.checkWrites()
}

// removeCompromised ends with the old machine switched on again. Neither its data nor its secrets may give it access.
func removeCompromised(p *production) {
	const client, operator = "token-of-a-client-0123456789", "token-of-an-operator-0123456789"
	p.write(p.t, "tokens", p.read("tokens")+"\nadmin-page read,write "+client+"\nme admin "+operator+"\n")
	p.run("for host in $hosts; do put_files $host tokens; done")
	p.await("for host in $hosts; do raftmetrics ls --server https://$host:8080 --token "+operator+"; done", "")
	revoked, secret := []string{p.read("token"), operator}, p.read("cluster-secret")
	c := p.balance(4)
	c.token = client

	c.during("the machine is switched off", 5*time.Second, p.service(3).Kill)
	c.takeOut(3)
	c.during("it is replaced", 0, func() {
		p.follow(membershipGuide, "Removing a compromised machine", "Add a node")
		p.await("raftmetrics status", "HEALTHY 3 nodes… with 3 replicas…")
		p.follow("access", "Rotating the cluster secret")
	})
	p.members = []int{1, 2, 4}
	c.checkWrites()

	for _, number := range p.members {
		for _, token := range revoked {
			p.expect(http.StatusUnauthorized, p.url(number)+"/cluster", token, "")
		}
	}
	p.run("for host in $hosts; do ssh root@$host grep -v " + secret + " /etc/raftmetrics/cluster-secret; done")
	p.run("if grep " + operator + " tokens; then false; fi")
	before := len(p.service(1).Log())
	p.run("start_nodes 10.0.0.3")
	awaitText(p.t, "rejected a node's connection", func() string { return p.service(1).Log()[before:] })
	p.service(3).Kill()
}

// TestRevocationWithoutTokensFile has machines with only the admin token, as the package installs them.
func TestRevocationWithoutTokensFile(t *testing.T) {
	tool.NeedLinux(t, "the stand-ins for machines")
	t.Parallel()
	w := newWorkstation(t, "")
	w.run("source machines.sh; for host in 10.0.0.1 10.0.0.2; do ssh root@$host mkdir -p /etc/raftmetrics; done")
	w.typeStep(stepsOf(section(t, membershipGuide, "Removing a compromised machine"))[0])
	w.run("for host in $hosts; do ssh root@$host cat /etc/raftmetrics/token | cmp - token; done")
}
