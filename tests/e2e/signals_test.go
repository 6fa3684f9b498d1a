package e2e

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// TestServiceSurvivesSignals plays systemd with a journal that has gone away. It sends signals as soon as the server
// reports its start.
func TestServiceSurvivesSignals(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const waitMax = 2 * time.Minute
	socket := filepath.Join(t.TempDir(), "notify")
	manager, err := net.ListenPacket("unixgram", socket)
	check(err)
	defer func() { _ = manager.Close() }()
	check(manager.SetDeadline(time.Now().Add(waitMax)))
	journal, log, err := os.Pipe()
	check(err)
	check(journal.Close())
	address, err := fleet.FreeAddress(t.Context(), fleet.Loopback)
	check(err)
	_, port, err := net.SplitHostPort(address)
	check(err)

	server := exec.CommandContext(t.Context(), nodetest.Binary())
	server.Env = []string{"NOTIFY_SOCKET=" + socket, "DATA_DIR=" + t.TempDir(), "PORT=" + port, "SHARDS=1"}
	server.Stdout = log
	server.Stderr = log
	check(errors.Join(server.Start(), log.Close()))
	defer func() {
		if err := errors.Join(server.Process.Signal(syscall.SIGTERM), server.Wait()); err != nil {
			t.Errorf("the server ended with %v, want a clean stop", err)
		}
	}()

	message := make([]byte, 64)
	length, _, err := manager.ReadFrom(message)
	if got := string(message[:length]); err != nil || got != "READY=1" {
		t.Fatalf("the server reports %q, %v, want READY=1", got, err)
	}
	for _, s := range []os.Signal{syscall.SIGHUP, syscall.SIGPIPE, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGALRM} {
		check(server.Process.Signal(s))
	}
	c := node.NewClient("http://"+address, 1)
	defer c.Close()
	check(fleet.Await(t.Context(), waitMax, func(ctx context.Context) error {
		_, err := c.PromQL(ctx, "up", time.Now())
		return err
	}))
}
