package cli

import (
	"fmt"
	"io"
	"net"
	"time"
)

// Welcome is the text for somebody who starts a node in a terminal: where it is and how to use it.
type Welcome struct {
	Out     io.Writer
	Began   time.Time // when the start began
	Version string
	// Node, Data and Token are phrases: what kind of node it is, where its data is, and which token it accepts.
	Node, Data, Token string
	TLS               bool
	DefaultPort       string // the port that commands use without --server
}

// Print writes the text for a node that is ready and listens at address.
func (w *Welcome) Print(address net.Addr) {
	host, port, _ := net.SplitHostPort(address.String()) // a listener's address always has a port
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() || ip.Equal(net.IPv4(127, 0, 0, 1)) {
		host = "localhost"
	}
	scheme := "http://"
	if w.TLS {
		scheme = "https://"
	}
	url := scheme + net.JoinHostPort(host, port)
	server := ""
	if port != w.DefaultPort || host != "localhost" || w.TLS {
		server = " --server " + url
	}
	// An error means that the terminal is gone, which does not concern the node.
	_, _ = fmt.Fprintf(w.Out, `
RaftMetrics %s: %s, %s, ready after %.1f s

  Console    %s
  Write      %[6]s write cpu_usage=75.5 host=web-1%[7]s
  Query      %[6]s query cpu_usage%[7]s
  Real data  %[6]s demo%[7]s
  Token      %[8]s

Ctrl-C stops it; nothing acknowledged is lost.

`, w.Version, w.Node, w.Data, time.Since(w.Began).Seconds(), url, Name(), server, w.Token)
}
