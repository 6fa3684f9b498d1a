package link

import (
	"net"
	"net/netip"
	"slices"
	"sync"
)

// networkBits is the length of the network part of an IPv6 address: one machine may use all addresses in it.
const networkBits = 64

// handshakes are the connections whose other end has not yet proved its identity.
type handshakes struct {
	mu struct {
		sync.Mutex
		running []handshaking // oldest first
	}
}

type handshaking struct {
	conn net.Conn
	from string // network address, without port
}

// begin counts conn until end. At the limit it closes the oldest handshake of the address that has the most. So a
// flood from a few machines does not keep nodes out: their handshakes take milliseconds.
func (h *handshakes) begin(conn net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.mu.running) >= HandshakesMax {
		i := h.excess()
		_ = h.mu.running[i].conn.Close() // which ends its handshake
		h.mu.running = slices.Delete(h.mu.running, i, i+1)
	}
	h.mu.running = append(h.mu.running, handshaking{conn: conn, from: sourceOf(conn)})
}

// excess returns the index of the oldest handshake of the address that has the most. The caller holds the lock.
func (h *handshakes) excess() (index int) {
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

// end stops counting conn. It may be called more than once.
func (h *handshakes) end(conn net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.running = slices.DeleteFunc(h.mu.running, func(r handshaking) bool { return r.conn == conn })
}

// sourceOf returns what identifies the machine at the other end: an IPv4 address or the network of an IPv6 address.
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
