package arch

import (
	"os/exec"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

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
		"bin/go":                 fake + "echo amd64",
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
	for fails, step := range map[string]string{"version": "image", "pull": "digests", "lookup": "vulnerabilities"} {
		f("FAILS="+fails+release+"arm64", 1, "SKIP="+step)
		f("FAILS="+fails+release+"arm64 "+step, 0, "SKIPPED: "+step)
	}
	f(release+"arm64", 0, "--build-arg=RUNTIME_IMAGE=")
	f("cd bin/release; sha256sum -c SHA256SUMS; tar -tf *-amd64.tar.gz", 0, "deploy/kubernetes.yaml")
	f("FAILS=save"+release+"arm64", 1, "")
	f(release+"amd64 arm64; cd bin/release; sha256sum -c SHA256SUMS", 0, "raftmetrics-v1.2.3-image.tar.gz: OK")
	f("gzip -dc bin/release/*-image.tar.gz", 0, "save raftmetrics:v1.2.3")
}
