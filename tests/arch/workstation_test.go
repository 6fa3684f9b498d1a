package arch

import (
	"regexp"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/tier"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

func TestInstallBuildsOnlyAsTheUser(t *testing.T) {
	tier.Slow(t)
	sources := []string{
		"go.mod", "go.sum", "main.go", "deploy/alerts.yml", "adapters/static/app.js", "application/a.go",
		"bootstrap/a.go", "domain/a.go", "ports/a.go",
	}
	files := map[string]string{
		"Makefile":          read(t, "Makefile"),
		"deploy/goflags.sh": read(t, "deploy/goflags.sh"),
		"bin/go":            fake + `if [ "$1" = build ]; then echo "compiled for ${SUDO_USER:-the user}" >bin/raftmetrics; fi`,
	}
	for _, name := range sources {
		files[name] = ""
	}
	f := scriptsIn(t, files)
	const (
		install   = " make install DESTDIR=stage"
		installed = "; cat stage/usr/local/bin/raftmetrics; rm -r stage"
		backdate  = "find . -type f -exec touch -t 202001010000 {} +; "
	)
	for _, restricted := range []string{"SUDO_USER=ann" + install, "GO=missing" + install} {
		f("rm -f bin/raftmetrics; "+restricted, 2, "is missing: run 'make build'")
		f(install+installed, 0, "compiled for the user")
		f(backdate+"mkdir -p domain/testdata; touch domain/{a_test.go,DESIGN.md,.DS_Store,testdata/a}", 0, "")
		f(restricted+installed, 0, "compiled for the user")
		for _, name := range sources {
			f(backdate+"touch "+name+"; "+restricted, 2, "older than "+name+": run 'make build'")
		}
		f("test ! -e stage; make build; "+restricted+installed, 0, "compiled for the user")
	}
}

func TestBuildRequiresThePatchedGo(t *testing.T) {
	advised := regexp.MustCompile(`\*\*Go ([\d.]+)\*\*`).FindStringSubmatch(read(t, "SECURITY.md"))
	if advised == nil {
		t.Fatal("SECURITY.md names no release of Go")
	}
	if !strings.Contains(read(t, "go.mod"), "\ngo "+advised[1]+"\n") {
		t.Errorf("go.mod does not require Go %s, as SECURITY.md says", advised[1])
	}
}

func TestWindowsCheckoutKeepsBytes(t *testing.T) {
	tool.Find(t, "git", "git")
	f := scriptsIn(t, map[string]string{
		"origin/.gitattributes":       read(t, ".gitattributes"),
		"origin/deploy/notices.sh":    fake,
		"origin/testdata/unix.csv":    "a\n1\n",
		"origin/testdata/windows.csv": "a\r\n1\r\n",
	})
	f("cd origin; git init; git config core.autocrlf true; git add .; git checkout-index -a --prefix=../copy/", 0, "")
	f("diff -r -x .git origin copy", 0, "")
}

// workstationWith is scriptsIn with machines.sh, and a program as its tar. Its one machine is the directory machine.
func workstationWith(t *testing.T, tar string) func(script string, wantCode int, want string) {
	t.Helper()
	tool.NeedLinux(t, "the commands of a Debian machine")
	_, step, _ := strings.Cut(read(t, "docs/operations/cluster.md"), "## 4. ")
	_, step, _ = strings.Cut(step, "```bash\n")
	step, _, _ = strings.Cut(step, "```")
	return scriptsIn(t, map[string]string{
		"machines.sh":   strings.ReplaceAll(read(t, "deploy/machines.sh"), "/etc/raftmetrics", "machine"),
		"step4.sh":      step,
		"bin/tar":       fake + "exec " + tar + ` "$@"`,
		"bin/ssh":       fake + `shift; PATH=$PWD/remote:${PATH#*:} exec sh -c "$*"`,
		"remote/chown":  fake + `echo chown "$@"`,
		"machine/token": "old",
		"token":         "new",
		"rules/a.yml":   "",
	})
}

func TestPutFilesWorksWithEachTar(t *testing.T) {
	for tar, debianPackage := range map[string]string{"tar": "tar", "bsdtar": "libarchive-tools"} {
		t.Run(tar, func(t *testing.T) {
			f := workstationWith(t, tool.Find(t, tar, debianPackage))
			f("source machines.sh; put_files host token missing || cat machine/token", 0, "old")
			f("source machines.sh; chmod 755 machine token; put_files host token rules/a.yml", 0, "-R raftmetrics:")
			f("cat machine/token", 0, "new")
			f("find machine -printf '%P=%m\\n' | sort | xargs", 0, "=755 rules/a.yml=600 rules=700 token=600\n")
		})
	}
}

func TestGuideStartsNoNodeWithoutItsFiles(t *testing.T) {
	f := workstationWith(t, tool.Find(t, "tar", "tar"))
	const step = `set +e; source machines.sh; hosts="a b"
		install_package() { :; }; issue_certificate() { :; }; start_nodes() { touch started; }
		source step4.sh; ls started || echo "none started"`
	f("touch {.,machine}/raftmetrics.conf tokens cluster-secret; "+step, 0, "none started")
	f("touch alertmanager.yml; "+step+"; test -e started", 0, "")
}
