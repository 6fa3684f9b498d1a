// Package pgserver starts Debian's PostgreSQL and pgbouncer on loopback, until the end of a test.
package pgserver

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// Server is a running server.
type Server struct {
	URL string
	PID int
}

// Start starts an empty PostgreSQL with the zone and the collation that a node declares. Each setting is name=value.
func Start(tb testing.TB, settings ...string) Server {
	tb.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	initdb := tool.File(tb, append(found, "initdb")[0], "postgresql")
	dir, port := prepare(tb)
	create := command(tb, dir, initdb, "-D", "data", "-U", "analyst", "-A", "trust", "-E", "UTF8", "--no-sync",
		"--locale=C", "--lc-ctype=C.UTF-8")
	if out, err := create.CombinedOutput(); err != nil {
		tb.Fatalf("initdb: %v\n%s", err, out)
	}
	options := []string{"-D", "data", "-h", "127.0.0.1", "-p", port, "-k", "", "-F", "--timezone=UTC"}
	for _, setting := range settings {
		options = append(options, "--"+setting)
	}
	return serve(tb, command(tb, dir, filepath.Join(filepath.Dir(initdb), "postgres"), options...), port)
}

// Bouncer starts a pgbouncer whose clients share one connection to address. mode is session or transaction.
func Bouncer(tb testing.TB, address, password, mode string) Server {
	tb.Helper()
	program := tool.File(tb, "/usr/sbin/pgbouncer", "pgbouncer")
	dir, port := prepare(tb)
	host, serverPort, err := net.SplitHostPort(address)
	must(tb, err)
	must(tb, os.WriteFile(filepath.Join(dir, "pool.ini"), fmt.Appendf(nil, `[databases]
postgres = host=%s port=%s user=analyst password=%s
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %s
unix_socket_dir =
auth_type = any
pool_mode = %s
default_pool_size = 1
`, host, serverPort, password, port, mode), 0o644))
	return serve(tb, command(tb, dir, program, "pool.ini"), port)
}

// nobody runs the servers for root, which both reject.
const nobody = 65534

func prepare(tb testing.TB) (dir, port string) {
	tb.Helper()
	dir, err := os.MkdirTemp("/tmp", "pgserver") //nolint:usetesting // nobody cannot enter the test's own
	must(tb, err)
	tb.Cleanup(func() { _ = os.RemoveAll(dir) })
	if os.Getuid() == 0 {
		must(tb, os.Chown(dir, nobody, nobody))
	}
	address, err := fleet.FreeAddress(tb.Context(), "127.0.0.1")
	must(tb, err)
	_, port, err = net.SplitHostPort(address)
	must(tb, err)
	return dir, port
}

func command(tb testing.TB, dir, program string, args ...string) *exec.Cmd {
	tb.Helper()
	cmd := exec.CommandContext(tb.Context(), program, args...)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 30 * time.Second
	if os.Getuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	return cmd
}

func serve(tb testing.TB, cmd *exec.Cmd, port string) Server {
	tb.Helper()
	log, err := os.Create(filepath.Join(cmd.Dir, "log"))
	must(tb, err)
	cmd.Stderr = log
	must(tb, cmd.Start())
	must(tb, log.Close())
	tb.Cleanup(func() { _ = cmd.Wait() }) // the test's context has ended by then
	s := Server{URL: "postgresql://analyst@127.0.0.1:" + port + "/postgres?sslmode=disable", PID: cmd.Process.Pid}
	err = fleet.Await(tb.Context(), 3*time.Minute, func(ctx context.Context) error {
		conn, err := pgconn.Connect(ctx, s.URL)
		if err != nil {
			return err
		}
		return conn.Close(ctx)
	})
	if err != nil {
		out, _ := os.ReadFile(log.Name())
		tb.Fatalf("%s does not accept connections: %v\n%s", cmd.Path, err, out)
	}
	return s
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
