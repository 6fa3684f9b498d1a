package fleet

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/vishvananda/netlink"
)

// owner returns which of the processes holds the connection from source to target. The kernel reports its inode, and
// the processes' descriptors show who has it open. It uses sock_diag for this one connection, because the table in
// /proc takes milliseconds to read and misses entries while connections open and close.
func owner(source, target net.Addr, processes map[int]string) string {
	socket, err := netlink.SocketGet(source, target)
	if err != nil || socket.INode == 0 {
		return "" // closed by now
	}
	want := fmt.Sprintf("socket:[%d]", socket.INode)
	for pid, name := range processes {
		if slices.Contains(descriptorsOf(pid), want) {
			return name
		}
	}
	return ""
}

// portFirst and portAfter bound the ports that nodes get: below those that the kernel gives to outgoing
// connections, so that none takes a stopped node's port.
const (
	portFirst = 20_000
	portAfter = 32_000
	portTries = 1000
)

// BytesBetweenNodes returns the TCP payload that the open connections between running nodes have carried so far, as the
// kernel has counted it. It is for a fleet with Options.Direct.
func (f *Fleet) BytesBetweenNodes() (total int64, err error) {
	isOpenInNode, isNodeAddress := map[string]bool{}, map[string]bool{}
	for _, n := range f.Nodes {
		if n.Process != nil {
			isNodeAddress[n.Address] = true
			for _, target := range descriptorsOf(n.Process.PID()) {
				isOpenInNode[target] = true
			}
		}
	}
	sockets, err := netlink.SocketDiagTCPInfo(syscall.AF_INET)
	for try := 1; errors.Is(err, netlink.ErrDumpInterrupted) && try < dumpTries; try++ {
		sockets, err = netlink.SocketDiagTCPInfo(syscall.AF_INET)
	}
	if err != nil {
		return 0, fmt.Errorf("list sockets: %w", err)
	}
	for _, s := range sockets {
		id := s.InetDiagMsg.ID
		to := net.JoinHostPort(id.Destination.String(), strconv.Itoa(int(id.DestinationPort)))
		if s.TCPInfo != nil && isNodeAddress[to] && isOpenInNode[fmt.Sprintf("socket:[%d]", s.InetDiagMsg.INode)] {
			total += int64(s.TCPInfo.Bytes_acked + s.TCPInfo.Bytes_received)
		}
	}
	return total, nil
}

// dumpTries bounds the attempts to list sockets while others come and go.
const dumpTries = 10

// descriptorsOf returns what the open file descriptors of a process refer to.
func descriptorsOf(pid int) (targets []string) {
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // The pattern is valid.
	for _, d := range descriptors {
		if target, err := os.Readlink(d); err == nil {
			targets = append(targets, target)
		}
	}
	return targets
}
