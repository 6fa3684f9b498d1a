#!/usr/bin/env bash
# release.sh VERSION makes what a release consists of, in bin/release: archives and Debian packages for each architecture
# that there is a compiler for, checksums, and the notes from CHANGELOG.md. It also builds the container image. What
# can't be built here is listed at the end. Call it by `make release`, on the commit with the tag of the version.
set -euo pipefail
cd "$(dirname "$0")/.."
version=$1
out=bin/release

fail() {
	echo "release: $*" >&2
	exit 1
}
[[ $version =~ ^v[0-9]+\.[0-9]+\.[0-9]+(-(alpha|beta|rc)[0-9]+)?$ ]] ||
	fail "this commit is $version; commit everything, then tag it: git tag -a v1.2.3"
notes=$(awk -v heading="## $version " 'index($0 " ", heading) == 1 { found = 1; next } /^## / { found = 0 } found' CHANGELOG.md)
[ -n "$notes" ] || fail "CHANGELOG.md has no section '## $version'; rename 'Unreleased' and commit"

# reproducible makes an archive that depends on nothing but the commit.
reproducible() {
	tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$(git log -1 --format=%ct)" "$@" | gzip -n
}

rm -rf "$out" bin/raftmetrics_*.deb
mkdir -p "$out"
missing=()
for arch in amd64 arm64; do
	if [ "$arch" != "$(go env GOHOSTARCH)" ]; then
		compiler=$([ $arch = arm64 ] && echo aarch64 || echo x86-64)
		if ! command -v "${compiler/-/_}-linux-gnu-g++" >/dev/null; then
			missing+=("linux/$arch (Debian's package g++-$compiler-linux-gnu compiles for it)")
			continue
		fi
	fi
	make --no-print-directory package ARCH="$arch" VERSION="$version"
	mv bin/raftmetrics_*.deb "$out"
	name=raftmetrics-$version-linux-$arch
	mkdir -p "bin/package/$name/deploy"
	cp -r bin/package/raftmetrics README.md CHANGELOG.md SECURITY.md docs "bin/package/$name"
	cp -r deploy/raftmetrics.service deploy/*.yml deploy/grafana "bin/package/$name/deploy"
	cp bin/package/THIRD_PARTY_NOTICES "bin/package/$name"
	reproducible -C bin/package -c "$name" >"$out/$name.tar.gz"
	rm -r "bin/package/$name"
done
echo "$notes" >"$out/NOTES.md"
(cd "$out" && sha256sum -- *.tar.gz *.deb >SHA256SUMS)

if docker version >/dev/null 2>&1; then
	# Tags of base images move. Digests say later what was in a release.
	bases=()
	while read -r argument image; do
		if docker pull --quiet "$image" >/dev/null; then
			digest=$(docker image inspect --format '{{index .RepoDigests 0}}' "$image")
			bases+=(--build-arg "$argument=$digest")
			echo "$argument=$digest" >>"$out/BASE_IMAGES"
		else
			missing+=("the digest of the base image $image (it cannot be pulled)")
		fi
	done < <(sed -n 's/^ARG \([A-Z]*_IMAGE\)=/\1 /p' Dockerfile)
	docker build "${bases[@]}" --build-arg VERSION="$version" --tag "raftmetrics:$version" --tag raftmetrics:latest .
else
	missing+=("the container image (no container engine responds)")
fi
printf '\n%s is in %s:\n' "$version" "$out"
ls -sh "$out"
for m in "${missing[@]}"; do
	echo "SKIPPED: $m"
done
