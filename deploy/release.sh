#!/usr/bin/env bash
# release.sh VERSION [STEP...] makes a release in bin/release: archives and Debian packages for each architecture,
# the container image as a file, checksums, and the notes from CHANGELOG.md. It skips the steps that are named, and
# fails if any other cannot be done. Call it by `make release`, on the commit with the tag of the version.
set -euo pipefail
cd "$(dirname "$0")/.."
version=$1
skipped=("${@:2}")
steps="patches vulnerabilities amd64 arm64 image digests"
out=bin/release

fail() {
	echo "release: $*" >&2
	exit 1
}
[[ $version =~ ^v[0-9]+\.[0-9]+\.[0-9]+(-(alpha|beta|rc)[0-9]+)?$ ]] ||
	fail "this commit is $version; commit everything, then tag it: git tag -a v1.2.3"
notes=$(awk -v heading="## $version " 'index($0 " ", heading) == 1 { found = 1; next } /^## / { found = 0 } found' CHANGELOG.md)
[ -n "$notes" ] || fail "CHANGELOG.md has no section '## $version'; rename 'Unreleased' and commit"

wanted() { [[ " ${skipped[*]} " != *" $1 "* ]]; }
impossible() { fail "$2; to release without this step, add it to SKIP: make release SKIP=$1"; }

# later_patches lists each direct module that has a later patch release. A module that is required by a commit has none.
later_patches() {
	local module required latest
	while read -r module required; do
		latest=$(go list -m -f '{{.Version}}' "$module@patch") || return
		[ "$latest" = "$required" ] || echo "$module@$latest"
	done < <(awk '/^\t/ && $2 ~ /^v[0-9]+\.[0-9]+\.[0-9]+(\+incompatible)?$/ && !/\/\/ indirect/ { print $1, $2 }' go.mod)
}

# Check what each step needs before the first long build.
for step in "${skipped[@]}"; do
	[[ " $steps " == *" $step "* ]] || fail "SKIP names '$step'; the steps are: $steps"
done
architectures=()
for arch in amd64 arm64; do
	wanted $arch || continue
	compiler=$([ $arch = arm64 ] && echo aarch64 || echo x86-64)
	[ $arch = "$(go env GOHOSTARCH)" ] || command -v "${compiler/-/_}-linux-gnu-g++" >/dev/null ||
		impossible $arch "linux/$arch needs Debian's package g++-$compiler-linux-gnu"
	architectures+=("$arch")
done
[ ${#architectures[@]} != 0 ] || wanted image || fail "SKIP leaves nothing to build"
if wanted image; then
	docker version >/dev/null 2>&1 || impossible image "no container engine responds"
fi
# Tags of base images move. Digests say later what was in a release.
bases=()
if wanted image && wanted digests; then
	while read -r argument image; do
		docker pull --quiet "$image" >/dev/null || impossible digests "the base image $image cannot be pulled"
		digest=$(docker image inspect --format '{{index .RepoDigests 0}}' "$image")
		bases+=("$argument=$digest")
	done < <(sed -n 's/^ARG \([A-Z]*_IMAGE\)=/\1 /p' Dockerfile)
fi
# Security fixes come as patch releases, and govulncheck's database may not list them yet.
if wanted patches; then
	patches=$(later_patches) || impossible patches "the releases of the modules cannot be looked up"
	[ -z "$patches" ] || impossible patches "modules have later patch releases; take them with: go get ${patches//$'\n'/ }"
fi
if wanted vulnerabilities; then
	make --no-print-directory bin/govulncheck
	bin/govulncheck ./... || impossible vulnerabilities "govulncheck found vulnerabilities, or could not look them up"
fi

rm -rf "$out" bin/raftmetrics_*.deb
mkdir -p "$out"
for arch in "${architectures[@]}"; do
	make --no-print-directory package ARCH="$arch" VERSION="$version"
	mv bin/raftmetrics_*.deb "$out"
	name=raftmetrics-$version-linux-$arch
	deploy/archive.sh "$name" bin/package/raftmetrics bin/package/THIRD_PARTY_NOTICES >"$out/$name.tar.gz"
done
if [ ${#bases[@]} != 0 ]; then printf '%s\n' "${bases[@]}" >"$out/BASE_IMAGES"; fi
if wanted image; then
	docker build "${bases[@]/#/--build-arg=}" --build-arg VERSION="$version" \
		--tag "raftmetrics:$version" --tag raftmetrics:latest .
	docker save "raftmetrics:$version" | gzip -n >"$out/raftmetrics-$version-image.tar.gz"
fi
echo "$notes" >"$out/NOTES.md"
(cd "$out" && sha256sum -- raftmetrics* >SHA256SUMS)
printf '\n%s is in %s:\n' "$version" "$out"
ls -sh "$out"
for step in "${skipped[@]}"; do
	echo "SKIPPED: $step"
done
