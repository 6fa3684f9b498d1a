package link

import (
	"net"
	"net/netip"
	"slices"
	"sync"
)

// networkBits is the length of an IPv6 network prefix. One machine may use all addresses under it.
const networkBits = 64

// handshakes tracks the connections whose peer has not authenticated yet.
type handshakes struct {
	mu struct {
		sync.Mutex
		running []pendingHandshake // oldest first
	}
}

type pendingHandshake struct {
	conn net.Conn
	from string // network address, without port
}

// begin tracks conn until end is called. At the limit it evicts the oldest handshake of the source that has the most. A
// flood from a few machines therefore cannot lock out nodes, whose handshakes take milliseconds.
func (h *handshakes) begin(conn net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.mu.running) >= HandshakesMax {
		i := h.evictionIndex()
		_ = h.mu.running[i].conn.Close() // aborts its handshake
		h.mu.running = slices.Delete(h.mu.running, i, i+1)
	}
	h.mu.running = append(h.mu.running, pendingHandshake{conn: conn, from: sourceOf(conn)})
}

// evictionIndex returns the index of the oldest handshake of the source that has the most. The caller holds the lock.
func (h *handshakes) evictionIndex() (index int) {
	count := map[string]int{}
	for _, r := range h.mu.running {
		count[r.from]++
	}
	for i, r := range h.mu.running {
		if count[r.from] > count[h.mu.running[index].from] {
			index = i
		}
	}
	return index
}

// end stops tracking conn. It is idempotent.
func (h *handshakes) end(conn net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.running = slices.DeleteFunc(h.mu.running, func(r pendingHandshake) bool { return r.conn == conn })
}

// sourceOf identifies the remote machine by its IPv4 address or its IPv6 network.
func sourceOf(conn net.Conn) string {
	remote := conn.RemoteAddr().String()
	addr, err := netip.ParseAddrPort(remote)
	if err != nil {
		return remote
	}
	ip := addr.Addr().Unmap()
	if network, err := ip.Prefix(networkBits); err == nil && ip.Is6() {
		return network.String()
	}
	return ip.String()
}
