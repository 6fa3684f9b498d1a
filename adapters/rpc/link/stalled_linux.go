package link

import (
	"net"

	"golang.org/x/sys/unix"
)

// IsStalled reports, without blocking, whether TCP's retransmission timer has expired on a dialed link, and nothing has
// been acknowledged since. A link that is merely slow, or loses some packets, keeps getting acknowledgements.
func (c *Conn) IsStalled() (stalled bool) {
	if t, ok := c.raw.(*net.TCPConn); ok {
		withSocket(t, func(fd int) {
			info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
			stalled = err == nil && info.Retransmits > 0
		})
	}
	return stalled
}
