package arch

import (
	"os/exec"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// releasedModules has one direct module with releases. Later versions of the other two must not stop a release.
const releasedModules = `require (
	example.org/direct v1.2.3
	example.org/commit v0.0.0-20261126113921-fa68a132eaca
	example.org/transitive v1.0.0 // indirect
)
`

// fakeGo names its architecture, and the latest patch release of a module.
const fakeGo = `case "$*" in
env*) echo amd64 ;;
*direct@patch) [ proxy != "$FAILS" ] && echo "${PATCH:-v1.2.3}" ;;
*) echo v9.9.9 ;;
esac`

// TestReleaseSkipsOnlyNamedSteps runs deploy/release.sh in a small repository, with fakes of the programs that build.
func TestReleaseSkipsOnlyNamedSteps(t *testing.T) {
	tier.Slow(t)
	tool.NeedLinux(t, "GNU tar")
	f := scriptsIn(t, map[string]string{
		"deploy/release.sh":      read(t, "deploy/release.sh"),
		"deploy/archive.sh":      read(t, "deploy/archive.sh"),
		"deploy/manual.sh":       read(t, "deploy/manual.sh"),
		"Dockerfile":             read(t, "Dockerfile"),
		"CHANGELOG.md":           "## v1.2.3 (date)\nnotes\n",
		"docs/page.md":           "",
		"deploy/kubernetes.yaml": "",
		"go.mod":                 releasedModules,
		"bin/go":                 fake + fakeGo,
		"bin/docker":             fake + `echo "$*"; [ "$1" != "$FAILS" ]`,
		"bin/govulncheck":        fake + `[ lookup != "$FAILS" ]`,
		"bin/make": fake +
			"cd bin; mkdir -p package; touch raftmetrics_1.deb package/raftmetrics package/THIRD_PARTY_NOTICES",
	})
	f("git init; git add .; git -c user.name=test -c user.email=test@example.org commit -m test", 0, "")
	const release = " deploy/release.sh v1.2.3 "
	if _, err := exec.LookPath("aarch64-linux-gnu-g++"); err != nil {
		f(release, 1, "SKIP=arm64")
	}
	f(release+"arm", 1, "the steps are")
	f(release+"amd64 arm64 image", 1, "nothing to build")
	f("PATCH=v1.2.4"+release+"arm64", 1, "go get example.org/direct@v1.2.4;")
	f("PATCH=v1.2.4"+release+"arm64 patches", 0, "SKIPPED: patches")
	for fails, step := range map[string]string{
		"version": "image", "pull": "digests", "lookup": "vulnerabilities", "proxy": "patches",
	} {
		f("FAILS="+fails+release+"arm64", 1, "SKIP="+step)
		f("FAILS="+fails+release+"arm64 "+step, 0, "SKIPPED: "+step)
	}
	f(release+"arm64", 0, "--build-arg=RUNTIME_IMAGE=")
	f("cd bin/release; sha256sum -c SHA256SUMS; tar -tf *-amd64.tar.gz", 0, "deploy/kubernetes.yaml")
	f("FAILS=save"+release+"arm64", 1, "")
	f(release+"amd64 arm64; cd bin/release; sha256sum -c SHA256SUMS", 0, "raftmetrics-v1.2.3-image.tar.gz: OK")
	f("gzip -dc bin/release/*-image.tar.gz", 0, "save raftmetrics:v1.2.3")
}
