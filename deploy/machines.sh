# Bash functions for the procedures in docs/operations. Source this file on a workstation that has SSH access as root to
# the machines, in the directory with raftmetrics.deb and, for TLS, ca.pem and ca.key. Each function stops at its first
# error. Only the commands that run on the machines may rely on GNU tools.

# install_package HOST installs the package on a machine without data. It masks the service, which would otherwise start
# as a single node, and such nodes cannot join a cluster.
install_package() {
	ssh "root@$1" 'if [ -n "$(ls -A -I lost+found /var/lib/raftmetrics 2>/dev/null)" ]; then
			echo "/var/lib/raftmetrics is not empty: stop the service, and move that directory away" >&2
			exit 1
		fi
		cat > raftmetrics.deb' <raftmetrics.deb &&
		ssh "root@$1" 'systemctl mask --runtime raftmetrics && apt-get install -y ./raftmetrics.deb &&
			mkdir -p -m 0700 /var/backups/raftmetrics && chown raftmetrics: /var/backups/raftmetrics'
}

# put_files HOST FILE... copies files into /etc/raftmetrics, where only the service can read them.
# It copies none if one is missing.
put_files() (
	set -o pipefail
	export COPYFILE_DISABLE=1 # or macOS adds a file of metadata for each
	tar -c -f /dev/null "${@:2}" || return
	tar -c -f - --no-xattrs "${@:2}" | ssh "root@$1" 'cd /etc/raftmetrics &&
		new=$(mktemp -d -p .) && trap "rm -r $new" EXIT &&
		tar -x -C $new && chmod -R a=,u=rwX $new && chown -R raftmetrics: $new &&
		find $new -mindepth 1 -maxdepth 1 -exec cp --archive --link --force -t . {} +'
)

# set_options HOST NAME=VALUE... replaces options in raftmetrics.conf. An empty value counts as unset.
set_options() {
	local option
	for option in "${@:2}"; do
		ssh "root@$1" "sed -i -e '/^${option%%=*}=/d' -e '\$a\\' /etc/raftmetrics/raftmetrics.conf &&
			cat >> /etc/raftmetrics/raftmetrics.conf" <<<"$option" || return
	done
}

# update_control_hosts HOST... lists the control nodes among these machines in the CONTROL_HOSTS of each of them. It
# removes the lists of hosts from workers, which do not start with one.
update_control_hosts() {
	local host options address list= controls=()
	for host in "$@"; do
		options=$(ssh "root@$host" 'sed -n -e /^NODE_ROLE=/p -e /^PORT=/p /etc/raftmetrics/raftmetrics.conf') || return
		if [[ $options == *worker* ]]; then
			set_options "$host" CONTROL_HOSTS= WORKER_HOSTS= || return
		elif [[ $options == *control* ]]; then
			address=$host:8080
			if [[ $options =~ PORT=[\"\']?([0-9]+) ]]; then address=$host:${BASH_REMATCH[1]}; fi
			if [[ $host == *:* ]]; then address=[$host]:${address##*:}; fi
			controls+=("$host")
			list+=${list:+,}$address
		fi
	done
	for host in "${controls[@]}"; do
		set_options "$host" "CONTROL_HOSTS=$list" || return
	done
}

# sign_certificate ARGUMENT... creates a key and a certificate for a year, with further arguments of openssl req.
sign_certificate() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -CA ca.pem -CAkey ca.key -days 365 \
		-addext basicConstraints=CA:FALSE "$@"
}

# issue_certificate HOST gives a machine a new cert.pem and key.pem, for its address and the entries of the file names,
# such as DNS:metrics.example.org.
issue_certificate() {
	local own=DNS:$1
	if [[ $1 =~ ^[0-9.]+$|: ]]; then own=IP:$1; fi
	mkdir -p "$1" && touch names &&
		sign_certificate -subj "/CN=$1" -addext extendedKeyUsage=serverAuth -keyout "$1/key.pem" -out "$1/cert.pem" \
			-addext "subjectAltName=$(echo "$own" | cat - names | xargs | tr ' ' ,)" &&
		put_files "$1" -C "$1" key.pem cert.pem
}

# prepare_node HOST FROM NAME=VALUE... installs the package with all options and files in /etc/raftmetrics of the
# machine FROM. It then sets the address and the given options, and issues a certificate if the node uses TLS.
prepare_node() {
	install_package "$1" &&
		(set -o pipefail && ssh "root@$2" 'tar -c -C /etc/raftmetrics .' | ssh "root@$1" 'tar -x -C /etc/raftmetrics') &&
		set_options "$1" "BIND_ADDR=$1" ADVERTISE_ADDR= "${@:3}" || return
	local certificate
	certificate=$(ssh "root@$1" 'sed -n s/^TLS_CERT_FILE=//p /etc/raftmetrics/raftmetrics.conf') || return
	if [ -z "$certificate" ]; then
		return 0
	elif [ ! -e ca.key ]; then
		echo "$1 is prepared, but there is no ca.key here: give it a certificate for its address" >&2
		return 1
	fi
	issue_certificate "$1" &&
		set_options "$1" TLS_CERT_FILE=/etc/raftmetrics/cert.pem TLS_KEY_FILE=/etc/raftmetrics/key.pem
}

# start_nodes HOST... enables and starts the service.
start_nodes() {
	local host
	for host in "$@"; do
		ssh "root@$host" 'systemctl unmask --runtime raftmetrics && systemctl enable --now raftmetrics' || return
	done
}

# await_healthy HOST waits until a node finds the cluster healthy. After five minutes it shows the status and fails.
await_healthy() {
	local deadline=$((SECONDS + 300)) status
	until status=$(ssh "root@$1" 'raftmetrics status -o table' 2>&1); do
		if [ $SECONDS -ge $deadline ]; then
			echo "$status" >&2
			return 1
		fi
		sleep 1
	done
}

# wait_on HOST GUARD ARGUMENT... runs the commands GUARD and then raftmetrics node wait on a machine.
wait_on() {
	ssh "root@$1" "$2 raftmetrics node wait ${*:3}"
}

# node_id HOST prints the NODE_ID in a machine's raftmetrics.conf.
node_id() {
	local option
	option=$(ssh "root@$1" 'sed -n /^NODE_ID=/p /etc/raftmetrics/raftmetrics.conf') || return
	if ! [[ $option =~ ^NODE_ID=[\"\']?([A-Za-z0-9._-]+)[\"\']?$ ]]; then
		echo "raftmetrics.conf on $1 needs exactly one line NODE_ID=name" >&2
		return 1
	fi
	echo "${BASH_REMATCH[1]}"
}

# others_can_spare HOST asks the other machines of $hosts, once each, whether a node is safe to stop.
others_can_spare() {
	local id other
	id=$(node_id "$1") || return
	for other in ${hosts:-}; do
		if [ "$other" != "$1" ] && wait_on "$other" '' "$id" --until safe-to-stop --timeout 0; then return 0; fi
	done
	return 1
}

# await_node HOST CONDITION waits until a node is safe-to-stop or caught-up, for at most $wait_timeout. A service that
# is not running is safe to stop. A node that hangs, is starting or is cut off cannot tell, but the others can.
await_node() {
	local guard=
	if [ "$2" = safe-to-stop ]; then
		guard='systemctl is-active --quiet raftmetrics || exit 0;'
		if { wait_on "$1" "$guard" --until "$2" --timeout 0 || others_can_spare "$1"; } 2>/dev/null; then return 0; fi
	fi
	wait_on "$1" "$guard" --until "$2" --timeout "${wait_timeout:-5m}"
}

# restart_nodes HOST... restarts one node at a time, when the others keep every quorum. It stops at the first failure.
restart_nodes() {
	local host
	for host in "$@"; do
		await_node "$host" safe-to-stop &&
			ssh "root@$host" 'systemctl restart raftmetrics' &&
			await_node "$host" caught-up || return
	done
}

# replace_package FILE HOST... is like restart_nodes, but installs a newer or older package, which restarts the node.
replace_package() {
	local host
	for host in "${@:2}"; do
		ssh "root@$host" 'cat > raftmetrics.deb' <"$1" &&
			await_node "$host" safe-to-stop &&
			ssh "root@$host" 'apt-get install -y --allow-downgrades -o Dpkg::Options::=--force-confold ./raftmetrics.deb' &&
			await_node "$host" caught-up || return
	done
}
