package process

/*
extern int raftmetrics_privileges_errno, raftmetrics_files_errno; // Error numbers that confine_linux.c sets.
*/
import "C"

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A process enters its sandbox in two steps, irreversibly and for all of its threads:
//
//  1. Before it has a second thread, it gives up new privileges, files, and TCP where the kernel supports that
//     (confine_linux.c, Landlock).
//  2. Before DuckDB sees the statement, it gives up all system calls but those below (seccomp). The others fail as if
//     the kernel lacked them, so that libraries use their fallbacks for older kernels.

// allowed is a permitted system call: unconditionally, or only if the bits of an argument in mask equal want.
type allowed struct {
	call       uint32
	argument   uint32
	mask, want uint32
}

// statOnAMD64 is the number of stat, which the C library uses there in place of newfstatat. arm64 has no such call.
const statOnAMD64 = 4

// allowedCalls returns the calls that the Go runtime, the C library and DuckDB need to compute and to write to open
// files.
func allowedCalls() []allowed {
	self := uint32(os.Getpid())
	calls := []allowed{
		{call: unix.SYS_CLONE, argument: 0, mask: unix.CLONE_THREAD, want: unix.CLONE_THREAD},
		// the output, by the name /dev/stdout
		{call: unix.SYS_OPENAT, argument: 2, mask: unix.O_ACCMODE, want: unix.O_WRONLY},
		{call: unix.SYS_NEWFSTATAT}, // COPY opens its output with O_EXCL unless stat finds it
		{call: unix.SYS_MMAP, argument: 2, mask: unix.PROT_EXEC},
		{call: unix.SYS_MPROTECT, argument: 2, mask: unix.PROT_EXEC},
		{call: unix.SYS_TGKILL, argument: 0, mask: ^uint32(0), want: self},
		{call: unix.SYS_KILL, argument: 0, mask: ^uint32(0), want: self},
	}
	for _, call := range []uint32{
		unix.SYS_FUTEX, unix.SYS_NANOSLEEP, unix.SYS_CLOCK_NANOSLEEP, unix.SYS_SCHED_YIELD, unix.SYS_MADVISE,
		unix.SYS_MUNMAP,
		unix.SYS_MREMAP, unix.SYS_BRK, unix.SYS_RT_SIGACTION, unix.SYS_RT_SIGPROCMASK, unix.SYS_RT_SIGRETURN,
		unix.SYS_SIGALTSTACK,
		unix.SYS_RESTART_SYSCALL, unix.SYS_GETPID, unix.SYS_GETTID, unix.SYS_RSEQ, unix.SYS_SET_ROBUST_LIST,
		unix.SYS_MEMBARRIER,
		unix.SYS_EXIT, unix.SYS_EXIT_GROUP,
		unix.SYS_READ, unix.SYS_WRITE, unix.SYS_WRITEV, unix.SYS_PREAD64, unix.SYS_PWRITE64, unix.SYS_LSEEK,
		unix.SYS_CLOSE,
		unix.SYS_FCNTL, unix.SYS_FSTAT, unix.SYS_PPOLL,
		unix.SYS_EPOLL_CREATE1, unix.SYS_EPOLL_CTL, unix.SYS_EPOLL_PWAIT, unix.SYS_EVENTFD2,
		unix.SYS_CLOCK_GETTIME, unix.SYS_GETTIMEOFDAY, unix.SYS_GETRANDOM, unix.SYS_GETRUSAGE, unix.SYS_SYSINFO,
		unix.SYS_UNAME,
		unix.SYS_GETCPU, unix.SYS_SCHED_GETAFFINITY, unix.SYS_SCHED_SETAFFINITY,
	} {
		calls = append(calls, allowed{call: call})
	}
	if runtime.GOARCH == "amd64" {
		calls = append(calls, allowed{call: statOnAMD64})
	}
	return calls
}

// Offsets in the data that the kernel passes to a filter: call number, architecture, instruction pointer, arguments.
const (
	dataCall         = 0
	dataArchitecture = 4
	dataArguments    = 16
)

// architectures are the kernel's identifiers for the architectures that DuckDB is built for.
var architectures = map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}

// filter returns the BPF program that the kernel runs for each system call.
func filter(calls []allowed) []unix.SockFilter {
	load := func(offset uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
	}
	unless := func(value uint32, skip uint8) unix.SockFilter { // skips instructions if the loaded value differs
		return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: value, Jf: skip}
	}
	allow := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW}
	reject := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)}
	// For a call of another architecture, the architecture ID stays loaded, and matches no call number.
	program := []unix.SockFilter{load(dataArchitecture), unless(architectures[runtime.GOARCH], 1), load(dataCall)}
	for _, c := range calls {
		if c.mask == 0 {
			program = append(program, unless(c.call, 1), allow)
			continue
		}
		mask := unix.SockFilter{Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: c.mask}
		program = append(program, unless(c.call, 5), load(dataArguments+8*c.argument), mask, unless(c.want, 1),
			allow, reject)
	}
	return append(program, reject)
}

// confine takes the second step. It returns the parts of both steps that the kernel rejected.
func confine() (missing []string) {
	if code := C.raftmetrics_privileges_errno; code != 0 {
		missing = append(missing, fmt.Sprintf("no_new_privs (%v)", syscall.Errno(code)))
	}
	if code := C.raftmetrics_files_errno; code != 0 {
		missing = append(missing, fmt.Sprintf("Landlock (%v)", syscall.Errno(code)))
	}
	if err := install(filter(allowedCalls())); err != nil {
		missing = append(missing, fmt.Sprintf("seccomp (%v)", err))
	}
	return missing
}

// install installs a seccomp filter for all threads.
func install(program []unix.SockFilter) error {
	p := unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}
	other, _, err := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC,
		uintptr(unsafe.Pointer(&p)))
	switch {
	case err != 0:
		return err
	case other != 0:
		return fmt.Errorf("thread %d has another filter", other)
	}
	return nil
}
