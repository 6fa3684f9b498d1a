package bootstrap

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/access"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// welcome is what somebody sees who starts a node in a terminal: where it is and how to use it, in place of the log lines
// about an ordinary start.
type welcome struct {
	out   io.Writer
	began time.Time
}

// newWelcome returns the welcome of a node whose log lines go to out; nil if nobody reads them there.
func newWelcome(c config.Config, out io.Writer) *welcome {
	if c.LogFormat != config.LogAuto || !cli.IsTerminal(out) {
		return nil
	}
	return &welcome{out: out, began: time.Now()}
}

// ordinary returns the event for a log line that the welcome replaces.
func (w *welcome) ordinary(logger zerolog.Logger) *zerolog.Event {
	if w == nil {
		return logger.Info() //nolint:zerologlint // the caller sends it
	}
	return logger.Debug() //nolint:zerologlint // the caller sends it
}

// show prints the welcome. address is where the node listens.
func (w *welcome) show(c config.Config, address net.Addr) {
	if w == nil {
		return
	}
	what := "a single node"
	if c.Role() != cluster.Embedded {
		what = "node " + c.NodeID + ", " + c.NodeRole + " of a cluster"
	}
	data := "its data in " + c.DataDir
	if c.Storage == config.StorageMemory {
		data = "its data in memory only"
	}
	host, port, _ := net.SplitHostPort(address.String()) // a listener's address always has a port
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() || ip.Equal(net.IPv4(127, 0, 0, 1)) {
		host = "localhost"
	}
	scheme := "http://"
	if c.TLSCertFile != "" {
		scheme = "https://"
	}
	url := scheme + net.JoinHostPort(host, port)
	server := ""
	if port != config.PortDefault || host != "localhost" || c.TLSCertFile != "" {
		server = " --server " + url
	}
	token := "the one in " + cmp.Or(c.AuthTokenFile, c.TokensFile, "AUTH_TOKEN") + "; commands need it as AUTH_TOKEN"
	if c.Development {
		token = access.DevelopmentToken + ", for this machine only"
	}
	// An error means that the terminal is gone, which does not concern the node.
	_, _ = fmt.Fprintf(w.out, `
RaftMetrics %s: %s, %s, ready after %.1f s

  Console    %s
  Write      %[6]s write cpu_usage=75.5 host=web-1%[7]s
  Ask        %[6]s query cpu_usage%[7]s
  Real data  %[6]s demo%[7]s
  Token      %[8]s

Ctrl-C stops it; nothing acknowledged is lost.

`, release(), what, data, time.Since(w.began).Seconds(), url, cli.Name(), server, token)
}
