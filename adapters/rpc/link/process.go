package link

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// runningWithin is how long a process counts as running after its last bytes. Members ping each other about every
	// second.
	runningWithin = 3 * time.Second
	// contenderKept is how long a rejected process is remembered after its last attempt.
	contenderKept = 10 * time.Second
)

// contender is a process that was rejected because another one runs with its identity.
type contender struct {
	description string
	first, last time.Time // of its attempts
}

// isDuplicate reports whether this process still runs, and the other one was heard after it had appeared. Until then,
// it may be the other's successor on a machine that went down without closing its links.
func (c contender) isDuplicate() bool {
	return c.last.Sub(c.first) > runningWithin && time.Since(c.last) < contenderKept
}

// Duplicates describes the processes that are being rejected because they run on a copy of a running member's data
// directory. It does not block.
func (k *Keyring) Duplicates() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	var found []string
	for _, c := range k.mu.contenders {
		if c.isDuplicate() {
			found = append(found, c.description)
		}
	}
	slices.Sort(found)
	return found
}

// admitCaller returns nil unless another process runs as the member that has connected from the host remote.
func (k *Keyring) admitCaller(peer Peer, remote string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.isSecondLocked(peer) {
		k.chooseLocked(peer)
		return nil
	}
	now := time.Now()
	maps.DeleteFunc(k.mu.contenders, func(_ string, c contender) bool { return now.Sub(c.last) >= contenderKept })
	c, known := k.mu.contenders[peer.process]
	if !known {
		c.first = now
		c.description = fmt.Sprintf("a second process runs as node %s, on %s with the address %s",
			peer.Node.ID(), remote, peer.Node.Address())
	}
	c.last = now
	k.mu.contenders[peer.process] = c
	if !c.isDuplicate() {
		return Reject(Busy, "node %s still has links of another process; try again", peer.Node.ID())
	}
	return Reject(NotAMember,
		"%s; its DATA_DIR is a copy, so stop it, or restart it if the first is gone for good", c.description)
}

// admitCallee is admitCaller for a member that has responded at address. The process at the address in the cluster
// state is always admitted, so that all nodes choose the same one, whichever they met first.
func (k *Keyring) admitCallee(peer Peer, address string) error {
	listed, _ := k.member(peer.Node.ID())
	k.mu.Lock()
	defer k.mu.Unlock()
	if address != listed.Address() && k.isSecondLocked(peer) {
		return Reject(WrongNode, "another process runs as node %s than the one at %s", peer.Node.ID(), address)
	}
	k.chooseLocked(peer)
	return nil
}

// isSecondLocked reports whether the peer runs, or has run, beside another process of its node. A known duplicate must
// not take the place of an original that pauses or restarts.
func (k *Keyring) isSecondLocked(peer Peer) bool {
	known := peer.process != "" && k.mu.contenders[peer.process].isDuplicate()
	return known || k.runsElsewhereLocked(peer)
}

// runsElsewhereLocked reports whether the chosen process of the peer's node is another one, and is still heard.
func (k *Keyring) runsElsewhereLocked(peer Peer) bool {
	for c := range k.mu.links {
		if c.peer.isTwinOf(peer) && k.isChosenLocked(c.peer) && c.silence() < runningWithin {
			return true
		}
	}
	return false
}

// chooseLocked makes the peer the only process of its node that has links with this one.
func (k *Keyring) chooseLocked(peer Peer) {
	k.mu.processes[peer.Node.ID()] = peer.process
	delete(k.mu.contenders, peer.process)
	for c := range k.mu.links {
		if c.peer.isTwinOf(peer) {
			_ = c.raw.Close() // Its user sees that, and closes the link.
		}
	}
}

func (k *Keyring) isChosenLocked(peer Peer) bool {
	return k.mu.processes[peer.Node.ID()] == peer.process
}

// isTwinOf reports whether both are different processes with one identity.
func (p Peer) isTwinOf(other Peer) bool {
	return p.Node.ID() == other.Node.ID() && p.Node.Incarnation() == other.Node.Incarnation() &&
		p.process != other.process
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.heard.Store(int64(time.Since(c.opened)))
	}
	return n, err
}

// silence returns the time since the other end's last bytes.
func (c *Conn) silence() time.Duration { return time.Since(c.opened) - time.Duration(c.heard.Load()) }
