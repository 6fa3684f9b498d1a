package link

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// unsentBytesMax bounds what waits in the kernel for the network. By default that grows to megabytes, behind which a
// ping would time out on a link that has become slow. It does not limit the bytes in flight.
const unsentBytesMax = 128 << 10

// keepAlive makes TCP detect within 11 s that the peer's machine is gone. The kernel of a stopped process still
// responds to the probes, so users of a connection need their own heartbeats to detect that.
func keepAlive() net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 2 * time.Second, Count: 3}
}

// configureSocket sets the TCP options of a link, which also works without them. The HTTP server's listener may have
// wrapped the connection.
func configureSocket(c net.Conn) {
	for {
		wrapper, ok := c.(interface{ NetConn() net.Conn })
		if !ok {
			break
		}
		c = wrapper.NetConn()
	}
	t, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	_ = t.SetKeepAliveConfig(keepAlive())
	withSocket(t, func(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, unsentBytesMax) })
}

// withSocket calls use with the connection's descriptor, unless it is closed.
func withSocket(t *net.TCPConn, use func(fd int)) {
	if raw, err := t.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { use(int(fd)) })
	}
}
