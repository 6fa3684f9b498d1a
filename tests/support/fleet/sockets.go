package fleet

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"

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
