package bootstrap

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"
)

// catchServerSignals keeps a reload and a closed log pipe from ending the process, for the rest of its life. It returns
// the requests to reload.
//
// systemd holds a reload back until it is told that the start is complete. That cannot wait until the node is ready,
// which may depend on nodes that are started after this one.
func catchServerSignals(stderr io.Writer) <-chan os.Signal {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // Child processes would inherit signal.Ignore.
	if _, err := daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
		_, _ = fmt.Fprintln(stderr, "raftmetrics: report the start to systemd:", err)
	}
	return hangups
}
