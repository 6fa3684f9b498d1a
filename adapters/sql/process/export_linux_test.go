package process

import "golang.org/x/sys/unix"

// Confine takes the second step of the sandbox.
var Confine = confine

// SimulateOldKernel denies this process and its children the features of Linux 3.17 and later: seccomp for all threads,
// and Landlock.
func SimulateOldKernel() error {
	steps := filter([]allowed{{call: unix.SYS_LANDLOCK_CREATE_RULESET}, {call: unix.SYS_SECCOMP}})
	for i := range steps { // allow what the filter rejects, and vice versa
		switch steps[i].K {
		case unix.SECCOMP_RET_ALLOW:
			steps[i].K = unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)
		case unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS):
			steps[i].K = unix.SECCOMP_RET_ALLOW
		}
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	return install(steps)
}
