package failover

import (
	"context"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// fault breaks a machine, and returns the function that repairs it.
type fault func(*machine) (repair func())

func kill(m *machine) func() {
	m.process.Kill()
	return m.start
}

func freeze(m *machine) func() {
	must(m.site.t, m.process.Signal(syscall.SIGSTOP))
	return func() { must(m.site.t, m.process.Signal(syscall.SIGCONT)) }
}

// starve lets the node run for only a third of each 1.2 s, which makes its responses overdue.
func starve(m *machine) func() {
	ctx, cancel := context.WithCancel(m.site.t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for fleet.Pause(ctx, 400*time.Millisecond) == nil {
			_ = m.process.Signal(syscall.SIGSTOP) // The test notices a node that has exited.
			_ = fleet.Pause(ctx, 800*time.Millisecond)
			_ = m.process.Signal(syscall.SIGCONT)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

func exhaustDescriptors(m *machine) func() {
	run(m.site.t, "prlimit --pid %d --nofile=3:", m.process.PID())
	return func() { run(m.site.t, "prlimit --pid %d --nofile=1024:", m.process.PID()) }
}

func fillDisk(m *machine) func() {
	var disk syscall.Statfs_t
	must(m.site.t, syscall.Statfs(m.dir, &disk))
	const growth = 16 // blocks; tmpfs cannot shrink below what is used by then
	run(m.site.t, "mount -o remount,nr_blocks=%d %s", disk.Blocks-disk.Bfree+growth, m.dir)
	return m.restoreDisk
}

func exhaustInodes(m *machine) func() {
	var disk syscall.Statfs_t
	must(m.site.t, syscall.Statfs(m.dir, &disk))
	run(m.site.t, "mount -o remount,nr_inodes=%d %s", disk.Files-disk.Ffree, m.dir)
	return m.restoreDisk
}

func (m *machine) restoreDisk() {
	run(m.site.t, "mount -o remount,%s %s", diskOptions, m.dir)
	m.restartIfExited()
}

// restartIfExited does what a supervisor would.
func (m *machine) restartIfExited() {
	select {
	case <-m.process.Exited():
		m.start()
	default:
	}
}

// readOnly keeps the node from opening files for writing below a folder of its disk.
func readOnly(folder string) fault {
	return func(m *machine) func() {
		run(m.site.t, "mount --bind -o ro %s %[1]s", m.dir+folder)
		return func() {
			run(m.site.t, "umount --lazy %s", m.dir+folder)
			m.restartIfExited()
		}
	}
}

// smallMemtable shortens the time in which failFlushes fills the memtable.
const smallMemtable = "MEMTABLE_MEMORY_LIMIT=16MiB"

// failFlushes returns once the node's memtable is full.
func failFlushes(m *machine) func() {
	repair := readOnly("/shards")(m)
	m.peers()[0].fill(4_000_000)
	return repair
}

// The packets that a fault drops, as expressions of nftables.
const (
	all       = "ip protocol tcp"
	overJumbo = "meta length > 8500"
	over1400  = "meta length > 1400"
	oneIn5    = "numgen random mod 5 == 0"
	oneIn20   = "numgen random mod 20 == 0"
)

// drop describes which packets between a node and its peers are lost. They are dropped at their receiver, since a
// sender's own firewall would tell its TCP.
type drop struct {
	sent, received string // "" for none
	onePeer        bool   // only to and from the last peer
}

func (d drop) inject(m *machine) func() {
	peers := m.peers()
	if d.onePeer {
		peers = peers[len(peers)-1:]
	}
	for _, peer := range peers {
		peer.dropFrom(m, d.sent)
		m.dropFrom(peer, d.received)
	}
	return func() {
		for _, each := range m.site.machines {
			each.run("nft flush chain ip faults input")
		}
	}
}

func (m *machine) dropFrom(sender *machine, packets string) {
	if packets != "" {
		m.run("nft add rule ip faults input ip saddr %s %s drop", sender.ip, packets)
	}
}

func dropBothWays(packets string) fault { return drop{sent: packets, received: packets}.inject }

// throttle limits all that a machine sends, behind a queue of 100 ms.
func throttle(rate string) fault {
	return func(m *machine) func() {
		m.run("tc qdisc add dev eth0 root tbf rate %s burst 16k latency 100ms", rate)
		return func() { m.run("tc qdisc del dev eth0 root") }
	}
}
