# What .ci/run and .ci/long share.
export CI=true # a test whose program is missing fails, and is not skipped

results=()
failures=0
ahead=

record() {
	printf '=== %s\n' "$1"
	results+=("$1")
}

# step NAME COMMAND... runs a command. Its failure ends the script, unless KEEP_GOING is set.
step() {
	local name=$1 since=$SECONDS
	shift
	printf '\n=== %s: %s\n' "$name" "$*"
	if "$@"; then
		record "$name: passed in $((SECONDS - since)) s"
	else
		record "$name FAILED after $((SECONDS - since)) s"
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

# work_ahead TARGET... fills the caches for later steps, with the CPU time that waiting tests leave unused. Those steps
# follow stop_ahead, do what is left, and report the errors.
work_ahead() {
	set -m # a process group of its own, to end it whole
	nice -n 19 make --keep-going "$@" </dev/null >/dev/null 2>&1 &
	ahead=$!
	set +m
}
stop_ahead() {
	if [ -n "$ahead" ]; then
		kill -- "-$ahead" 2>/dev/null || true
		wait "$ahead" 2>/dev/null || true
		ahead=
	fi
}
trap stop_ahead EXIT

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

# with_release NAME TARGET runs a make target that builds the last release.
with_release() {
	if git cat-file -e "$(cat tests/cluster/release)^{commit}" 2>/dev/null; then
		step "$1" make "$2"
	else
		skip "$1" "this clone lacks the last release: git fetch --unshallow gets it"
	fi
}

# containers runs a make target that needs a container engine.
containers() {
	if docker version >/dev/null 2>&1; then
		need mmdebstrap mmdebstrap # for base images where none can be pulled
		install_missing
		step "containers" make "$1"
	else
		skip "containers" "no container engine responds"
	fi
}

# vulnerabilities runs make vulncheck, which also succeeds when it could not check anything.
vulnerabilities() {
	step "vulnerabilities" bash -o pipefail -c 'make vulncheck | tee bin/vulncheck.log'
	if grep -q SKIPPED bin/vulncheck.log; then
		unset 'results[-1]'
		skip "vulnerabilities" "govulncheck could not look them up"
	fi
}

go version
need mold mold # see the Makefile
need curl curl # for the examples of the documentation
need openssl openssl # for those, too
need jq jq # for those, too
need promtool prometheus # for the alerts in deploy
need chromium chromium # for tests/console
need qemu-aarch64 qemu-user # for arm64
need ip iproute2 # for network namespaces
need amtool prometheus-alertmanager # what routed notifications are compared with, and its client
need node nodejs # for tests/console/modules
need bsdtar libarchive-tools # the tar of macOS, for deploy/machines.sh
