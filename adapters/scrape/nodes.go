package scrape

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// ClusterNodes implements Nodes. It reads this node's metrics in the process, and those of the others over the
// connections between nodes, which need no tokens or certificates.
type ClusterNodes struct {
	Self     cluster.NodeID
	Listener string // the address on which this node listens
	Peers    outbound.Peers
	View     outbound.ClusterView
	Owners   interface{ View() *ownership.View }
	// Embedded is set on a single node, whose address in the cluster state is not in use.
	Embedded bool
}

// RoundTrip implements http.RoundTripper.
func (n ClusterNodes) RoundTrip(r *http.Request) (*http.Response, error) {
	id, err := cluster.NewNodeID(r.URL.Host)
	if err != nil {
		return nil, err
	}
	text, err := n.Peers.At(id).Metrics(r.Context())
	if err != nil {
		return nil, err
	}
	return &http.Response{
		StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"text/plain; version=0.0.4"}},
		Body: io.NopCloser(bytes.NewReader(text)), Request: r,
	}, nil
}

// NodeAt compares the address with this node's listener, and with the addresses that nodes have in the cluster.
func (n ClusterNodes) NodeAt(ctx context.Context, host, port string) (name string, found bool) {
	if listensAt(ctx, n.Listener, host, port) {
		return n.Self.String(), true
	}
	if n.Embedded {
		return "", false
	}
	for _, node := range n.View.State().Nodes() {
		if listensAt(ctx, node.Address(), host, port) {
			return node.ID().String(), true
		}
	}
	return "", false
}

// IsOnSeveralHosts implements Nodes.
func (n ClusterNodes) IsOnSeveralHosts(hash uint64) bool {
	offering := n.Owners.View().Offering(ownership.Task{Kind: ownership.Target, ID: hash})
	hosts := map[string]bool{}
	for _, node := range n.View.State().Nodes() {
		if host := hostOf(node.Address()); !isLoopback(host) && slices.Contains(offering, node.ID()) {
			hosts[host] = true
		}
	}
	return len(hosts) > 1
}

// listensAt reports whether a server with the address listener is reached at a host and port.
func listensAt(ctx context.Context, listener, host, port string) bool {
	ownHost, ownPort, err := net.SplitHostPort(listener)
	if err != nil || ownPort != port {
		return false
	}
	if ownHost == host {
		return true
	}
	own, _ := net.DefaultResolver.LookupIP(ctx, "ip", ownHost) // A name that does not resolve is no match.
	wanted, _ := net.DefaultResolver.LookupIP(ctx, "ip", host)
	return slices.ContainsFunc(wanted, func(ip net.IP) bool {
		if ip.IsUnspecified() { // A connection to it goes to this machine.
			ip = net.IPv4(127, 0, 0, 1)
		}
		return slices.ContainsFunc(own, ip.Equal) || slices.ContainsFunc(own, net.IP.IsUnspecified) && isLocal(ip)
	})
}

// isLocal reports whether an address is one of this machine.
func isLocal(ip net.IP) bool {
	addresses, _ := net.InterfaceAddrs() // Without them, only loopback is known.
	return ip.IsLoopback() || slices.ContainsFunc(addresses, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}
