# What .ci/run and .ci/long share.
export CI=true # a test whose program is missing fails, and is not skipped

began=$SECONDS
step() {
	local name=$1 since=$SECONDS
	shift
	printf '\n=== %s: %s\n' "$name" "$*"
	if ! "$@"; then
		printf '=== %s FAILED after %d s\n' "$name" "$((SECONDS - since))"
		exit 1
	fi
	printf '=== %s: passed in %d s\n' "$name" "$((SECONDS - since))"
}

# ensure installs a Debian package if its command or file is missing.
ensure() {
	if ! command -v "$1" >/dev/null && [[ $1 != /* || ! -e $1 ]]; then
		step "install $2" apt_install "$2"
	fi
}
apt_install() {
	apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "$1"
}

# containers runs a make target that needs a container engine.
containers() {
	if docker version >/dev/null 2>&1; then
		ensure mmdebstrap mmdebstrap # for base images where none can be pulled
		step "containers" make "$1"
	else
		printf '\n=== containers: SKIPPED, because no container engine responds\n'
	fi
}
