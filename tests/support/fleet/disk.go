package fleet

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// Stalled is the delay of a disk on which fsync does not return.
const Stalled time.Duration = math.MaxInt64

// Disk delays the fsync and fdatasync calls of a node. The server runs unchanged, under a seccomp filter that suspends
// these calls until the test lets them continue; see seccomp_unotify(2). That needs Linux 5.8 and no privileges.
type Disk struct {
	delay   atomic.Int64
	failing atomic.Bool
}

// SetFailing sets whether calls fail with EIO. It is safe for concurrent use.
func (d *Disk) SetFailing(failing bool) { d.failing.Store(failing) }

// SetDelay sets how long each call waits, including those that are waiting now. It is safe for concurrent use.
func (d *Disk) SetDelay(delay time.Duration) { d.delay.Store(int64(delay)) }

// spawn calls start on a thread with the filter, which the new process inherits.
func (d *Disk) spawn(start func() (*node.Process, error)) (process *node.Process, err error) {
	started := make(chan struct{})
	go func() {
		defer close(started)
		runtime.LockOSThread() // never unlocked, so that no other goroutine runs under the filter
		var listener int
		if listener, err = interceptSyncs(); err != nil {
			return
		}
		if process, err = start(); err != nil {
			err = errors.Join(err, unix.Close(listener))
			return
		}
		go d.serve(listener, process.Exited())
	}()
	<-started
	return process, err
}

// interceptSyncs installs the filter on this thread, and returns the descriptor that receives the suspended calls.
func interceptSyncs() (listener int, err error) {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FSYNC, Jt: 1},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FDATASYNC, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, fmt.Errorf("set no_new_privs: %w", err)
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, fmt.Errorf("install the seccomp filter: %w", errno)
	}
	return int(fd), nil
}

// syncRequest is the kernel's struct seccomp_notif.
type syncRequest struct {
	id uint64
	_  [72]byte
}

// syncResponse is the kernel's struct seccomp_notif_resp.
type syncResponse struct {
	id    uint64
	_     int64
	errno int32 // negative
	flags uint32
}

// serve lets each suspended call continue after the delay, until the process has exited.
func (d *Disk) serve(listener int, exited <-chan struct{}) {
	defer func() { _ = unix.Close(listener) }()
	// An ioctl fails if a signal has interrupted the call, which then arrives again.
	ioctl := func(request uintptr, argument unsafe.Pointer) unix.Errno {
		for {
			_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(listener), request, uintptr(argument))
			if errno != unix.EINTR {
				return errno
			}
		}
	}
	type call struct {
		id    uint64
		since time.Time
	}
	var waiting []call
	for !isClosed(exited) {
		events := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		timeout := pollInterval
		if len(waiting) == 0 {
			timeout *= 10
		}
		_, _ = unix.Poll(events, int(timeout.Milliseconds()))
		if events[0].Revents&unix.POLLIN != 0 {
			var request syncRequest
			if errno := ioctl(unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&request)); errno == 0 {
				waiting = append(waiting, call{id: request.id, since: time.Now()})
			}
		}
		for len(waiting) > 0 && time.Since(waiting[0].since) >= time.Duration(d.delay.Load()) {
			response := syncResponse{id: waiting[0].id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
			if d.failing.Load() {
				response = syncResponse{id: response.id, errno: -int32(unix.EIO)}
			}
			_ = ioctl(unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response))
			waiting = slices.Delete(waiting, 0, 1)
		}
	}
}
