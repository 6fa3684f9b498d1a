// Package pgserver runs Debian's PostgreSQL server on loopback.
package pgserver

import (
	"context"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// Server is a running PostgreSQL with an empty database, in UTC.
type Server struct {
	URL string
	PID int // of the parent of all its processes
}

// Start starts a server that ends with the test. Each setting has the form name=value.
func Start(tb testing.TB, settings ...string) Server {
	tb.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		tb.Fatal("there is no PostgreSQL; Debian has it in the package postgresql")
	}
	folder, err := os.MkdirTemp("", "postgres") //nolint:usetesting // another user cannot enter that of the test
	must(tb, err)
	tb.Cleanup(func() { _ = os.RemoveAll(folder) })
	owner := ownerOf(tb, folder)
	command := func(name string, arguments ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(filepath.Dir(found[0]), name), append(arguments, "-D", folder)...)
		cmd.Dir, cmd.SysProcAttr = folder, &syscall.SysProcAttr{Credential: owner}
		return cmd
	}
	initdb := command("initdb", "--username=postgres", "--auth=trust", "--locale=C.UTF-8", "--no-sync")
	if out, err := initdb.CombinedOutput(); err != nil {
		tb.Fatalf("initdb: %v\n%s", err, out)
	}
	port := freePort(tb)
	arguments := []string{"-h", "127.0.0.1", "-p", port, "-k", "", "--fsync=off", "--timezone=UTC"}
	for _, setting := range settings {
		arguments = append(arguments, "--"+setting)
	}
	server := command("postgres", arguments...)
	must(tb, server.Start())
	tb.Cleanup(func() {
		_ = server.Process.Signal(syscall.SIGQUIT) // an immediate shutdown, which ends its children
		_ = server.Wait()
	})
	url := "postgres://postgres@127.0.0.1:" + port + "?sslmode=disable"
	must(tb, fleet.Await(tb.Context(), 3*time.Minute, func(ctx context.Context) error {
		conn, err := pgx.Connect(ctx, url)
		if err != nil {
			return err
		}
		return conn.Close(ctx)
	}))
	return Server{URL: url, PID: server.Process.Pid}
}

// ownerOf gives a folder to the user postgres if this is root, as which the server does not run.
func ownerOf(tb testing.TB, folder string) *syscall.Credential {
	tb.Helper()
	if os.Geteuid() != 0 {
		return nil
	}
	account, err := user.Lookup("postgres")
	must(tb, err)
	uid, err := strconv.Atoi(account.Uid)
	must(tb, err)
	gid, err := strconv.Atoi(account.Gid)
	must(tb, err)
	must(tb, os.Chown(folder, uid, gid))
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
}

func freePort(tb testing.TB) string {
	tb.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(tb, err)
	_, port, err := net.SplitHostPort(listener.Addr().String())
	must(tb, err)
	must(tb, listener.Close())
	return port
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
