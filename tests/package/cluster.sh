#!/usr/bin/env bash
# cluster.sh PACKAGE.deb follows docs/operations/cluster.md. Its three machines are copies of this one that run.sh boots,
# each in a network namespace. A fourth namespace is the workstation, with the receiver of alerts. None has a route to
# anything else. Needs what run.sh needs, and curl, iproute2, nftables, openssl and python3.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
package=$(realpath "$1")
scratch=$(mktemp -d)
prefix=raftmetrics-$$
machines=(10.0.0.1 10.0.0.2 10.0.0.3)
workstation=$prefix-workstation

clean_up() {
	local code=$? name
	set +e
	if [ $code != 0 ]; then
		tail -n 30 "$scratch"/*.log
		for name in "${machines[@]}"; do ssh "$name" journalctl --no-pager --lines 20 --unit raftmetrics; done
	fi
	for name in "${machines[@]}" workstation; do
		ip netns pids "$prefix-$name" | xargs --no-run-if-empty kill -KILL 2>/dev/null
		ip netns delete "$prefix-$name"
	done
	wait
	rm -rf "$scratch"
}
trap clean_up EXIT

# ssh [USER@]MACHINE COMMAND... stands in for SSH: it enters the namespaces of the machine's init process.
ssh() {
	local pid
	for pid in $(ip netns pids "$prefix-${1#*@}"); do
		if [ "$(cat "/proc/$pid/comm" 2>/dev/null)" = systemd ]; then
			timeout 120 nsenter --all --root --wd --target "$pid" \
				env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin bash -c "umask 022; ${*:2}"
			return
		fi
	done
	return 255
}
raftmetrics() { timeout 60 ip netns exec "$workstation" "$scratch/unpacked/usr/bin/raftmetrics" "$@"; }

# await SECONDS COMMAND... repeats a command until it succeeds.
await() {
	local deadline=$((SECONDS + $1))
	until "${@:2}"; do
		if [ $SECONDS -ge $deadline ]; then
			echo "FAILED after $1 s: ${*:2}" >&2
			exit 1
		fi
		sleep 1
	done
}

# prints TEXT COMMAND... checks that a command succeeds with this output, apart from spacing. "…" is any text.
prints() {
	local pattern
	pattern=$(tr -d ' \n' <<<"${1//…/*}")
	"${@:2}" >"$scratch/output.log" 2>"$scratch/errors.log" && [[ $(tr -d ' \n' <"$scratch/output.log") == $pattern ]]
}

# blocks SECTION LANGUAGE prints the code blocks under the heading that begins with SECTION.
blocks() {
	awk -v heading="## $1" -v fence='```'"$2" '
		/^## / { section = index($0, heading) == 1 }
		/^```/ { inside = $0 == fence; next }
		section && inside' "$here/../../docs/operations/cluster.md"
}

# follow SECTION runs its commands. If the page shows their output, it repeats them until they print that.
follow() {
	local commands output
	commands=$(blocks "$1" bash)
	output=$(blocks "$1" text)
	echo "--- $1 (at $SECONDS s)"
	[ -n "$commands" ]
	if [ -z "$output" ]; then
		eval "$commands"
	else
		await 60 prints "$output" eval "$commands"
		cat "$scratch/output.log"
	fi
}

cd "$scratch"
dpkg-deb --extract "$package" unpacked
cp "$package" raftmetrics.deb
cp unpacked/usr/share/doc/raftmetrics/deploy/machines.sh .
echo 'touch /run/booted; exec sleep infinity' >idle.sh

ip netns add "$workstation"
ip -n "$workstation" link add switch up type bridge
ip -n "$workstation" address add 10.0.0.100/24 dev switch
for machine in "${machines[@]}"; do
	network=$prefix-$machine
	ip netns add "$network"
	ip -n "$workstation" link add "to-$machine" up master switch type veth peer name eth0 netns "$network"
	ip -n "$network" address add "$machine/24" dev eth0
	ip -n "$network" link set eth0 up
	# The page's firewall.
	ip netns exec "$network" nft 'table ip firewall { chain input {
		type filter hook input priority 0; tcp dport != 8080 tcp flags & (syn | ack) == syn drop; }; }'
	CHECKS=$scratch/idle.sh NETWORK=$network SECONDS_MAX=1200 "$here/run.sh" "$package" >"$machine.log" 2>&1 &
	await 60 ssh "$machine" test -e /run/booted
done
ip netns exec "$workstation" python3 -u - >pages.log 2>receiver.log <<'END' &
import http.server, json, socketserver

class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        for alert in json.loads(self.rfile.read(int(self.headers["Content-Length"])))["alerts"]:
            print(alert["status"], alert["labels"]["alertname"], alert["labels"].get("instance"), alert["annotations"])
        self.send_response(200)
        self.end_headers()

socketserver.TCPServer(("10.0.0.100", 9000), Receiver).serve_forever()
END
disown # clean_up ends it with its namespace

for section in 1. 2. 3. 4. 5.; do follow $section; done

echo "--- a node with another token is named, and the cluster stays healthy"
ssh 10.0.0.2 'echo another-token >/etc/raftmetrics/token'
await 60 prints 'HEALTHY…on db-1, db-3 and another on db-2,…' ssh 10.0.0.1 raftmetrics status -o table
tail -n 1 output.log
ssh 10.0.0.2 'cat >/etc/raftmetrics/token' <token
await 60 ssh 10.0.0.1 'health=$(raftmetrics status -o json) && [[ $health != *auth_token_differs* ]]'

follow 6.
grep '^firing TestAlert' pages.log
follow 7.
await 300 grep '^firing RaftMetricsDown db-3 .*alerts.md#raftmetricsdown' pages.log
follow 8.
echo "--- the console opens with the CA alone"
ip netns exec "$workstation" curl --fail --silent --location --output /dev/null --cacert ca.pem https://10.0.0.1:8080/
follow Optional
echo "--- a client without a certificate is rejected"
if raftmetrics status 2>errors.log; then exit 1; fi
grep 'rejected the connection' errors.log

follow Remove
for machine in "${machines[@]}"; do ssh "$machine" test ! -e /var/lib/raftmetrics; done
echo "the cluster passed its checks in $SECONDS s"
