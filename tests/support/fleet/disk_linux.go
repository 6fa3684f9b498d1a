package fleet

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// Spawn calls start on a thread with the filter, which the new process inherits.
func (d *Disk) Spawn(start func() (*node.Process, error)) (process *node.Process, err error) {
	started, exited := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(started)
		runtime.LockOSThread() // never unlocked, so that no other goroutine runs under the filter
		var listener int
		if listener, err = d.intercept(); err != nil {
			return
		}
		go d.serve(listener, exited) // Starting a process already makes calls that are suspended.
		process, err = start()
	}()
	<-started
	if err != nil {
		close(exited)
		return nil, err
	}
	go func() {
		<-process.Exited()
		close(exited)
	}()
	return process, nil
}

// filter returns the program that selects the calls to suspend.
func (d *Disk) filter() []unix.SockFilter {
	const (
		load, ifEqual                  = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ
		numberOffset, descriptorOffset = 0, 16 // in struct seccomp_data
	)
	allow := unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW}
	suspend := unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF}
	filter := []unix.SockFilter{
		{Code: load, K: numberOffset},
		{Code: ifEqual, K: unix.SYS_READ, Jt: 1},
		{Code: ifEqual, K: unix.SYS_WRITE, Jf: 3},
		{Code: load, K: descriptorOffset},
		{Code: unix.BPF_JMP | unix.BPF_JGE, K: fileDescriptorMin, Jt: 1},
		allow,
		{Code: load, K: numberOffset},
	}
	for _, s := range signatures {
		if s.op == OpSync || d.Hook != nil {
			filter = append(filter, unix.SockFilter{Code: ifEqual, K: s.number, Jf: 1}, suspend)
		}
	}
	return append(filter, allow)
}

// intercept installs the filter on this thread, and returns the descriptor that receives the suspended calls.
func (d *Disk) intercept() (listener int, err error) {
	filter, flags := d.filter(), uintptr(unix.SECCOMP_FILTER_FLAG_NEW_LISTENER)
	if d.Hook != nil {
		flags |= unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV // or a signal would make the hook see a call twice
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, fmt.Errorf("set no_new_privs: %w", err)
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, fmt.Errorf("install the seccomp filter: %w", errno)
	}
	return int(fd), nil
}

// callRequest is the kernel's struct seccomp_notif.
type callRequest struct {
	id        uint64
	thread    uint32
	_         uint32
	number    uint32
	_         [12]byte
	arguments [6]uint64
}

// callResponse is the kernel's struct seccomp_notif_resp.
type callResponse struct {
	id     uint64
	result int64
	errno  int32 // negative
	flags  uint32
}

// serve responds to each suspended call, to an fsync after the delay, until the process has exited.
func (d *Disk) serve(listener int, exited <-chan struct{}) {
	defer func() { _ = unix.Close(listener) }()
	// From Linux 6.6 on, this makes the round trip of a call several times faster.
	_ = unix.IoctlSetInt(listener, unix.SECCOMP_IOCTL_NOTIF_SET_FLAGS, unix.SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP)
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
		var request callRequest
		if events[0].Revents&unix.POLLIN != 0 &&
			ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&request)) == 0 {
			if responded := d.handle(listener, &request); !responded {
				waiting = append(waiting, call{id: request.id, since: time.Now()})
			}
		}
		if events[0].Revents&unix.POLLHUP != 0 {
			return
		}
		for len(waiting) > 0 && time.Since(waiting[0].since) >= time.Duration(d.delay.Load()) {
			var errno unix.Errno
			if d.failing.Load() {
				errno = unix.EIO
			}
			respond(listener, waiting[0].id, errno)
			waiting = slices.Delete(waiting, 0, 1)
		}
	}
}

// handle passes a call to the hook and responds, except to an fsync that the hook lets run.
func (d *Disk) handle(listener int, request *callRequest) (responded bool) {
	if d.failingShards.Load() {
		if call := request.decode(); call.Op == OpSync && strings.Contains(call.Path, "/shards/") {
			respond(listener, request.id, unix.EIO)
			return true
		}
	}
	if d.Hook == nil {
		return false
	}
	call := request.decode()
	hooked := strings.HasPrefix(call.Path+"/", d.Dir+"/")
	var errno unix.Errno
	if hooked {
		errno = d.Hook(call)
	}
	switch {
	case errno == 0 && call.Op == OpSync:
		return false
	case errno == 0 && hooked && request.number == unix.SYS_OPENAT:
		request.open(listener, call.Path)
	default:
		respond(listener, request.id, errno)
	}
	return true
}

// respond makes a call fail, or lets it run if errno is 0.
func respond(listener int, id uint64, errno unix.Errno) {
	response := callResponse{id: id, errno: -int32(errno)}
	if errno == 0 {
		response.flags = unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE
	}
	_ = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response))
}

// ioctl fails if a signal has interrupted the suspended call, which then arrives again.
func ioctl(listener int, request uintptr, argument unsafe.Pointer) unix.Errno {
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(listener), request, uintptr(argument))
		if errno != unix.EINTR {
			return errno
		}
	}
}
