package fleet

import (
	"math"
	"sync/atomic"
	"syscall"
	"time"
)

// Stalled is the delay of a disk on which fsync does not return.
const Stalled time.Duration = math.MaxInt64

// Disk delays the fsync and fdatasync calls of a node. The server runs unchanged, under a seccomp filter that suspends
// these calls until the test lets them continue; see seccomp_unotify(2). That needs Linux 5.8 and no privileges.
type Disk struct {
	// Hook, if set before the start, sees every call on a file in Dir before it runs, one at a time for each process.
	// The call fails with the result unless that is 0. It needs Linux 5.19.
	Hook func(Call) syscall.Errno
	Dir  string // absolute, and without symbolic links

	delay         atomic.Int64
	failing       atomic.Bool
	failingShards atomic.Bool
}

// SetFailing sets whether calls fail with EIO. It is safe for concurrent use.
func (d *Disk) SetFailing(failing bool) { d.failing.Store(failing) }

// SetFailingShards is SetFailing for the files of shards alone, so that the Raft log works and flushes do not.
func (d *Disk) SetFailingShards(failing bool) { d.failingShards.Store(failing) }

// SetDelay sets how long each call waits, including those that are waiting now. It is safe for concurrent use.
func (d *Disk) SetDelay(delay time.Duration) { d.delay.Store(int64(delay)) }

// Op is what a system call does to a file or directory.
type Op string

// The operations that a Disk's hook sees.
const (
	OpOpen     Op = "open"
	OpCreate   Op = "create"
	OpStat     Op = "stat"
	OpRead     Op = "read" // also of a directory's entries
	OpWrite    Op = "write"
	OpTruncate Op = "truncate"
	OpAllocate Op = "allocate" // also punching holes
	OpSync     Op = "sync"
	OpRename   Op = "rename"
	OpRemove   Op = "remove"
)

// Call is a suspended system call.
type Call struct {
	Op Op
	// Path is absolute. A rename has the old name, and a copy its target.
	Path string
	// Offset and Length are set for a write that names its position.
	Offset, Length int64
}
