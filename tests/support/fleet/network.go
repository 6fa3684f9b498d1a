package fleet

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// chunkBytesMax bounds what one direction of a connection holds back while its link is frozen.
const chunkBytesMax = 32 << 10

// packetBytesMax is the most that a narrowed link carries at once.
const packetBytesMax = 8500

// link is one direction between two nodes.
type link struct{ from, to string }

// Network carries the connections between nodes through proxies, one before each node, and can break
// them: a frozen link passes no bytes and neither side notices, a cut one also ends the connections. It is
// safe for concurrent use.
type Network struct {
	// identify returns the node that holds a connection's source end, "" for none.
	identify func(source, target net.Addr) string

	wg sync.WaitGroup
	mu struct {
		sync.Mutex
		closed    bool
		frozen    map[link]bool
		cut       map[link]bool
		blocked   map[link]bool // by the direction in which connections are opened
		narrowed  map[link]bool
		changed   chan struct{} // closed and replaced at each change of the links
		pipes     map[*pipe]bool
		received  map[string]int64         // bytes by node
		rates     map[string]int           // bytes a second of each connection to a node; none: unlimited
		delays    map[string]time.Duration // of what a node sends or receives
		listeners []net.Listener
	}
}

// pipe is one proxied connection: dialled by from, taken by to.
type pipe struct {
	from, to         string
	dialled, towards net.Conn
	done             chan struct{}
	end              sync.Once
}

func (p *pipe) close() {
	p.end.Do(func() {
		close(p.done)
		// Their reader or writer may have ended them before.
		_ = errors.Join(p.dialled.Close(), p.towards.Close())
	})
}

// newNetwork returns a network whose links are all whole.
func newNetwork(identify func(source, target net.Addr) string) *Network {
	n := &Network{identify: identify}
	n.mu.frozen, n.mu.cut, n.mu.pipes = map[link]bool{}, map[link]bool{}, map[*pipe]bool{}
	n.mu.changed, n.mu.received = make(chan struct{}), map[string]int64{}
	n.mu.blocked = map[link]bool{}
	n.mu.narrowed = map[link]bool{}
	n.mu.rates = map[string]int{}
	n.mu.delays = map[string]time.Duration{}
	return n
}

// Received returns how many bytes other nodes have sent to a node.
func (n *Network) Received(name string) int64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mu.received[name]
}

// expose returns an address under which others reach the node that listens on target.
func (n *Network) expose(ctx context.Context, name, target string) (string, error) {
	var config net.ListenConfig
	listener, err := config.Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	n.mu.Lock()
	n.mu.listeners = append(n.mu.listeners, listener)
	n.mu.Unlock()
	n.wg.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return // closed
			}
			n.wg.Go(func() { n.serve(conn, name, target) })
		}
	})
	return listener.Addr().String(), nil
}

// serve carries one connection until either side or the network ends it.
func (n *Network) serve(conn net.Conn, name, target string) {
	p := &pipe{
		from: n.identify(conn.RemoteAddr(), conn.LocalAddr()), to: name, dialled: conn, done: make(chan struct{}),
	}
	if p.from == "" { // nothing may pass around the links
		reset(conn)
		return
	}
	towards, err := net.Dial("tcp", target)
	if err != nil {
		reset(conn)
		return
	}
	p.towards = towards
	n.mu.Lock()
	rejected := n.mu.closed || n.mu.cut[link{p.from, p.to}] || n.mu.cut[link{p.to, p.from}]
	if !rejected {
		n.mu.pipes[p] = true
	}
	n.mu.Unlock()
	if rejected {
		reset(conn)
		p.close()
		return
	}
	n.wg.Go(func() { n.pump(p, link{p.to, p.from}, p.towards, p.dialled) })
	n.pump(p, link{p.from, p.to}, p.dialled, p.towards)
	n.mu.Lock()
	delete(n.mu.pipes, p)
	n.mu.Unlock()
}

// reset closes a connection with a TCP reset, as a host that is gone would.
func reset(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // on failure it closes normally
	}
	_ = conn.Close()
}

// pump copies one direction, holding bytes back while its link is frozen.
func (n *Network) pump(p *pipe, l link, from io.Reader, to io.Writer) {
	defer p.close()
	line := delayLine{to: to}
	defer line.drain()
	buffer := make([]byte, chunkBytesMax)
	for {
		count, err := from.Read(buffer)
		if !n.passage(p, l, count) { // a close is held back too
			return
		}
		if count > 0 {
			n.mu.Lock()
			n.mu.received[l.to] += int64(count)
			rate := n.mu.rates[l.to]
			delay := max(n.mu.delays[l.from], n.mu.delays[l.to])
			n.mu.Unlock()
			if err := line.write(buffer[:count], delay); err != nil {
				return
			}
			if rate > 0 {
				time.Sleep(time.Duration(count) * time.Second / time.Duration(rate))
			}
		}
		if err != nil {
			return
		}
	}
}

// passage waits until the link lets so many bytes pass; false: the connection has ended.
func (n *Network) passage(p *pipe, l link, bytes int) bool {
	for {
		n.mu.Lock()
		frozen := n.mu.frozen[l] || n.mu.blocked[link{p.from, p.to}] || (n.mu.narrowed[l] && bytes > packetBytesMax)
		changed := n.mu.changed
		n.mu.Unlock()
		if !frozen {
			return true
		}
		select {
		case <-changed:
		case <-p.done:
			return false
		}
	}
}

// change applies edit to the links and ends the connections over cut ones.
func (n *Network) change(edit func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	edit()
	close(n.mu.changed)
	n.mu.changed = make(chan struct{})
	for p := range n.mu.pipes {
		if n.mu.cut[link{p.from, p.to}] || n.mu.cut[link{p.to, p.from}] {
			p.close()
		}
	}
}

// FreezeLink keeps bytes from passing from one node to another; the other direction goes on.
func (n *Network) FreezeLink(from, to string) {
	n.change(func() { n.mu.frozen[link{from, to}] = true })
}

// Freeze keeps bytes from passing between the nodes in either direction.
func (n *Network) Freeze(a, b string) {
	n.change(func() { n.mu.frozen[link{a, b}], n.mu.frozen[link{b, a}] = true, true })
}

// Block freezes the connections that one node opens to another, as a firewall does. Those that the other opens work.
func (n *Network) Block(from, to string) {
	n.change(func() { n.mu.blocked[link{from, to}] = true })
}

// Narrow acts like a wrong MTU from one node to another: each connection freezes at its first large write.
func (n *Network) Narrow(from, to string) {
	n.change(func() { n.mu.narrowed[link{from, to}] = true })
}

// Cut closes the connections between the nodes and rejects new ones.
func (n *Network) Cut(a, b string) {
	n.change(func() { n.mu.cut[link{a, b}] = true })
}

// Throttle limits what each connection delivers to a node.
func (n *Network) Throttle(to string, bytesPerSecond int) {
	n.change(func() { n.mu.rates[to] = bytesPerSecond })
}

// Delay gives the connections between a node and all others a round trip.
func (n *Network) Delay(name string, roundTrip time.Duration) {
	n.change(func() { n.mu.delays[name] = roundTrip / 2 })
}

// Restore repairs all links. The bytes that frozen links held back are delivered.
func (n *Network) Restore() {
	n.change(func() {
		clear(n.mu.frozen)
		clear(n.mu.cut)
		clear(n.mu.blocked)
		clear(n.mu.narrowed)
		clear(n.mu.rates)
		clear(n.mu.delays)
	})
}

// close ends everything and waits for it.
func (n *Network) close() {
	n.mu.Lock()
	n.mu.closed = true
	for _, l := range n.mu.listeners {
		_ = l.Close() // nothing to be done about it
	}
	for p := range n.mu.pipes {
		p.close()
	}
	n.mu.Unlock()
	n.wg.Wait()
}
