package arch

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// TestReleaseSkipsOnlyNamedSteps runs deploy/release.sh in a small repository, with fakes of the programs that build.
func TestReleaseSkipsOnlyNamedSteps(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the script needs GNU tar")
	}
	dir := t.TempDir()
	const fake = "#!/bin/sh\n"
	for name, content := range map[string]string{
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
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	f := func(script string, wantCode int, want string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Dir = dir
		cmd.Env = []string{"PATH=" + dir + "/bin:" + os.Getenv("PATH")}
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != wantCode || !strings.Contains(string(out), want) {
			t.Fatalf("%s: %v\n%s\nwant exit code %d and %q", script, err, out, wantCode, want)
		}
	}
	f("git init; git add .; git -c user.name=test -c user.email=test@example.org commit -m test", 0, "")
	const release = " deploy/release.sh v1.2.3 "
	if _, err := exec.LookPath("aarch64-linux-gnu-g++"); err != nil {
		f(release, 1, "SKIP=arm64")
	}
	f(release+"arm", 1, "the steps are")
	f(release+"amd64 arm64", 1, "no architecture")
	for fails, step := range map[string]string{"version": "image", "pull": "digests", "lookup": "vulnerabilities"} {
		f("FAILS="+fails+release+"arm64", 1, "SKIP="+step)
		f("FAILS="+fails+release+"arm64 "+step, 0, "SKIPPED: "+step)
	}
	f(release+"arm64", 0, "--build-arg=RUNTIME_IMAGE=")
	f("cd bin/release; sha256sum -c SHA256SUMS; tar -tf *.tar.gz", 0, "deploy/kubernetes.yaml")
}
