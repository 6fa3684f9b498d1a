# What .ci/run and .ci/long share.
export CI=true # a test whose program is missing fails, and is not skipped
GOFLAGS=$(deploy/goflags.sh)
export GOFLAGS

results=()
failures=0
ahead=
beside=
scratch=$(mktemp -d)

record() {
	printf '=== %s\n' "$1"
	results+=("$1")
}

# step NAME COMMAND... runs a command. Its failure ends the script, unless KEEP_GOING is set.
step() {
	local name=$1 status=0
	shift
	printf '\n=== %s: %s\n' "$name" "$*"
	timed "$scratch/step.times" "$@" || status=$?
	record_outcome "$name" $status "$scratch/step.times"
}

# timed FILE COMMAND... runs a command, and writes its elapsed, user and system seconds to a file. The subshell keeps
# the CPU time of background jobs out of them.
timed() (
	TIMEFORMAT='%0R %0U %0S'
	{ time "${@:2}" 2>&3 3>&-; } 3>&2 2>"$1"
)

# record_outcome NAME STATUS FILE records how a step has ended. FILE is that of timed.
record_outcome() {
	local elapsed user system
	read -r elapsed user system < <(tail -n 1 "$3")
	local took="$elapsed s (CPU time: $((user + system)) s)"
	if [ "$2" = 0 ]; then
		record "$1: passed in $took"
	else
		record "$1 FAILED after $took"
		failures=$((failures + 1))
		[ -n "${KEEP_GOING:-}" ] || finish
	fi
}

skip() { record "$1: SKIPPED, because $2"; }

# finish lists the steps, and ends the script.
finish() {
	printf '%s\n' '' "${results[@]}" ''
	if [ $failures != 0 ]; then
		echo "$failures FAILED in $SECONDS s"
		exit 1
	fi
	echo "all passed in $SECONDS s"
	exit 0
}

# in_background COMMAND... starts a command that gets only the CPU time which waiting tests leave unused.
in_background() {
	set -m # a process group of its own, to end it whole
	(renice -n 19 "$BASHPID" >/dev/null && "$@") </dev/null &
	set +m
}

# stop_group [PID] ends a command of in_background.
stop_group() {
	if [ -n "$1" ]; then
		kill -- "-$1" 2>/dev/null || true
		wait "$1" 2>/dev/null || true
	fi
}

# work_ahead COMMAND... fills the caches for later steps. Those steps follow stop_ahead, do what is left, and report the
# errors.
work_ahead() {
	in_background "$@" >/dev/null 2>&1
	ahead=$!
}
stop_ahead() {
	stop_group "$ahead"
	ahead=
}

# step_beside NAME COMMAND... starts a step beside the following steps. await_beside prints its output and its result.
step_beside() {
	beside_name=$1
	shift
	printf '\n=== %s: %s, beside the following steps\n' "$beside_name" "$*"
	in_background timed "$scratch/beside.times" "$@" >"$scratch/beside.log" 2>&1
	beside=$!
}
await_beside() {
	local status=0
	wait "$beside" || status=$?
	beside=
	printf '\n=== %s\n' "$beside_name"
	cat "$scratch/beside.log"
	record_outcome "$beside_name, beside other steps" $status "$scratch/beside.times"
}

trap 'stop_ahead; stop_group "$beside"; rm -rf "$scratch"' EXIT

missing=()
# need notes a Debian package for install_missing, if its command or file is missing.
need() {
	if ! command -v "$1" >/dev/null && [[ $1 != /* || ! -e $1 ]]; then missing+=("$2"); fi
}
install_missing() {
	if [ ${#missing[@]} != 0 ]; then step "install" apt_install "${missing[@]}"; fi
	missing=()
}
apt_install() {
	apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "$@"
}

go_test() { tests/go-test.sh "$@"; }

# packages PATTERN... lists the directories of these packages, without those in $except.
packages() {
	go list -find -f '{{.Dir}}' "$@" | sed "s|^$PWD|.|" | grep -vxFf <(printf '%s\n' ${except:-})
}

# chosen slow|random PATTERN... runs the tests of these packages that -short skips or shortens, or that depend on SEED.
chosen() {
	local arguments
	arguments=$(go run ./tests/choose "$1" $(packages "${@:2}")) && go_test -p 3 -parallel 4 -timeout 30m $arguments
}

# Most of the race detector's time goes into compiling everything again, which is faster without optimizing the
# Kubernetes client.
race_flags=(-race '-gcflags=k8s.io/...=-dwarf=false -N -l')

# Under the race detector, -short shortens tests but skips no slow ones.
race_test() { go_test -short "${race_flags[@]}" -p 3 -timeout 30m "$@"; }

# The race detector makes code ten times slower, so it gets only the packages whose code or tests start goroutines or
# synchronize, in any folder but tests, whose suites run the program in other processes.
concurrent_packages() {
	local signs='^[[:space:]]*go [[:alpha:]]|\.Go[^[:alnum:]]|"sync(/atomic)?"|AfterFunc'
	signs+='|httptest\.New[[:alpha:]]*Server|contract\.Run'
	grep -rlE --include='*.go' "$signs" . | xargs dirname | sort -u | grep -v '^\./tests/'
}

# large_concurrent_packages lists those whose tests link Prometheus' config, Arrow or Alertmanager. These libraries more
# than double the build for the race detector, so .ci/long tests those packages, and .ci/run the others.
large_concurrent_packages() {
	go list -test -f '{{.Dir}} {{join .Deps " "}} ' $(concurrent_packages) |
		grep -E ' github\.com/(prometheus/prometheus/config |apache/arrow-go/|prometheus/alertmanager/)' |
		cut -d ' ' -f 1 | sed "s|^$PWD|.|" | sort -u
}

# with_release NAME COMMAND... is a step that needs bin/released, the last release.
with_release() {
	if git cat-file -e "$(cat tests/cluster/release)^{commit}" 2>/dev/null; then
		make --question bin/released || step "last release" make bin/released
		step "$@"
	else
		skip "$1" "this clone lacks the last release: git fetch --unshallow gets it"
	fi
}

# vulnerabilities runs make vulncheck, which also succeeds when it could not check anything.
vulnerabilities() {
	mkdir -p bin
	step "vulnerabilities" bash -o pipefail -c 'make vulncheck | tee bin/vulncheck.log'
	if grep -q SKIPPED bin/vulncheck.log; then
		unset 'results[-1]'
		skip "vulnerabilities" "govulncheck could not look them up"
	fi
}

# need_clients notes the third-party programs of the suites that start real nodes.
need_clients() {
	need influx influxdb-client # a third-party InfluxDB client, for tests/e2e
	for exporter in node blackbox postgres; do # for tests/cluster
		need "prometheus-$exporter-exporter" "prometheus-$exporter-exporter"
	done
	need psql postgresql-client # this and the following for tests/postgres
	need /usr/bin/pg_ctlcluster postgresql
	need /usr/sbin/pgbouncer pgbouncer
	need pgcli pgcli
	need /usr/share/psqlodbc odbc-postgresql
	need /usr/lib/python3/dist-packages/pyodbc.pyi python3-pyodbc
	need javac default-jdk-headless
	need /usr/share/java/postgresql.jar libpostgresql-jdbc-java
	for module in asyncpg pandas psycopg psycopg2 sqlalchemy; do # of /usr/bin/python3, which need not be the one on PATH
		need "/usr/lib/python3/dist-packages/$module" "python3-$module"
	done
}

# check_usage ARGUMENT... ends the script unless it has no argument, or one of its $parts.
check_usage() {
	if [ $# -gt 1 ] || { [ $# = 1 ] && ! printf '%s\n' "${parts[@]}" | grep -xF -- "$1" >/dev/null; }; then
		echo "usage: $0 [PART], where PART is one of: ${parts[*]}" >&2
		exit 2
	fi
}

check_usage "$@"
go version
need mold mold # see tests/go-test.sh
need curl curl # for the examples of the documentation
need openssl openssl # for those, too
need jq jq # for those, too
need promtool prometheus # for the alerts in deploy
need chromium chromium # for tests/console
need ip iproute2 # for network namespaces
need amtool prometheus-alertmanager # what routed notifications are compared with, and its client
need node nodejs # for tests/console/modules
need bsdtar libarchive-tools # the tar of macOS, for deploy/machines.sh
