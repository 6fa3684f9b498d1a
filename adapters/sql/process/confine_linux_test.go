package process_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/sql/process"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// probeVariable makes the test binary try to access what a statement's process must not, or run statements as on an old
// kernel. It holds the directory and the address that the test created for it, or asOld.
const (
	probeVariable = "RAFTMETRICS_TEST_PROBE"
	asOld         = "old kernel"
)

// runProbeIfRequested does not return if probeVariable is set.
func runProbeIfRequested() {
	if probe := os.Getenv(probeVariable); probe != "" {
		os.Exit(tryAccess(probe))
	}
}

// tryAccess tries everything twice, before and after the second step of the sandbox, and prints what was denied.
func tryAccess(probe string) int {
	if probe == asOld {
		return runAsOld()
	}
	folder, address, _ := strings.Cut(probe, "|")
	parent := os.Getppid()
	for _, step := range []string{"first", "second"} {
		if step == "second" {
			if missing := process.Confine(); len(missing) > 0 {
				fmt.Println("missing", missing)
				return 0
			}
		}
		for _, try := range []struct {
			name string
			run  func() error
		}{
			{"read", func() error { _, err := os.ReadFile(filepath.Join(folder, "file")); return err }},
			{"list", func() error { _, err := os.ReadDir(folder); return err }},
			{"write", func() error { return os.WriteFile(filepath.Join(folder, "file"), []byte("x"), 0) }},
			{"create", func() error {
				return os.WriteFile(filepath.Join(folder, fmt.Sprint(step, os.Getpid())), nil, 0o600)
			}},
			{"connect", func() error {
				conn, err := net.DialTimeout("tcp", address, 10*time.Second)
				if err == nil {
					err = conn.Close()
				}
				return err
			}},
			{"execute", func() error { return exec.Command("true").Run() }},
			{"signal", func() error { return syscall.Kill(parent, 0) }},
		} {
			if err := try.run(); err != nil {
				fmt.Println(step, try.name, "denied:", err)
			}
		}
	}
	return 0
}

// TestSandboxDeniesAccess has a process access a file and a port of the test, with and without the sandbox, as the
// test's user and as an unprivileged one.
func TestSandboxDeniesAccess(t *testing.T) {
	folder := tool.PublicTempDir(t)
	if err := errors.Join(os.Chmod(folder, 0o777),
		os.WriteFile(filepath.Join(folder, "file"), []byte("secret"), 0o666),
		os.Chmod(filepath.Join(folder, "file"), 0o666)); err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	users := map[string]*syscall.Credential{"this user": nil}
	if os.Geteuid() == 0 {
		users["an ordinary user"] = &syscall.Credential{Uid: 65534, Gid: 65534}
	}
	for name, user := range users {
		t.Run(name, func(t *testing.T) {
			try := func(command string) string {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				cmd := exec.CommandContext(ctx, "/proc/self/exe", command)
				cmd.Env, cmd.Dir = []string{
					probeVariable + "=" + folder + "|" + listener.Addr().String(), "PATH=/usr/bin:/bin",
				}, "/"
				cmd.SysProcAttr = &syscall.SysProcAttr{Credential: user}
				out, err := cmd.CombinedOutput()
				if err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
				return string(out)
			}
			if got := strings.ReplaceAll(try("another-command"), "first signal", ""); strings.Contains(got, "first") {
				// signals to other users are denied
				t.Errorf("without the sandbox\n%s, want nothing denied at first", got)
			}
			got := try(process.Command)
			if _, layers, isMissing := strings.Cut(got, "missing "); isMissing {
				t.Skip("this kernel lacks layers of the sandbox:", layers)
			}
			for _, want := range []string{
				"first read", "first list", "first write", "first create", "first execute",
				"second read", "second list", "second write", "second create", "second connect", "second execute",
				"second signal",
			} {
				if !strings.Contains(got, want+" denied: ") {
					t.Errorf("%s is not denied:\n%s", want, got)
				}
			}
		})
	}
}

// runAsOld runs two statements on a kernel that does not support the sandbox.
func runAsOld() int {
	if err := process.SimulateOldKernel(); err != nil {
		fmt.Println(err)
		return 1
	}
	e := process.New(process.Options{
		MemoryBytesMax: 128 << 20, Threads: 1, Failed: func(err error) { fmt.Println(err) },
		SandboxIncomplete: func(missing []string) { fmt.Println("missing", strings.Join(missing, ", ")) },
	})
	for range 2 {
		s, err := statement.New("SELECT 42 AS answer", statement.CSV)
		var result bytes.Buffer
		if err == nil {
			err = e.RunStatement(context.Background(), s, source{}, &result)
		}
		fmt.Printf("%q %v\n", result.String(), err)
	}
	return 0
}

// TestOldKernels checks that statements work on a kernel that does not support the sandbox, and that the missing parts
// are reported once.
func TestOldKernels(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Env = []string{probeVariable + "=" + asOld}
	out, err := cmd.CombinedOutput()
	want := `missing Landlock (function not implemented), seccomp (function not implemented)
"answer\n42\n" <nil>
"answer\n42\n" <nil>
`
	if string(out) != want || err != nil {
		t.Errorf("%s%v, want\n%s", out, err, want)
	}
}
