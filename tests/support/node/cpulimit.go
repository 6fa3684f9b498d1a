package node

import (
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// cpuPeriod is the time whose share a limited process may use in one burst, as in a container.
	cpuPeriod = 100 * time.Millisecond
	// cpuCheckInterval is how often the CPU time of a limited process is read while it runs.
	cpuCheckInterval = 10 * time.Millisecond
)

// suspension stops a process for as long as the test or the limit on its CPU time wants that.
type suspension struct {
	sync.Mutex
	cores       float64 // the limit; 0 means none
	hasLimiter  bool
	isFrozen    bool // by the test
	isThrottled bool // by the limit
}

// Signal sends sig to the server. After SIGCONT, a server that has exceeded its limit on CPU time stays stopped.
func (p *Process) Signal(sig os.Signal) error {
	if sig != syscall.SIGSTOP && sig != syscall.SIGCONT {
		return p.cmd.Process.Signal(sig)
	}
	return p.setSuspension(&p.suspension.isFrozen, sig == syscall.SIGSTOP)
}

// setSuspension sets one of the reasons to stop the server, and stops or continues it.
func (p *Process) setSuspension(reason *bool, value bool) error {
	p.suspension.Lock()
	defer p.suspension.Unlock()
	*reason = value
	if p.suspension.isFrozen || p.suspension.isThrottled {
		return p.cmd.Process.Signal(syscall.SIGSTOP)
	}
	return p.cmd.Process.Signal(syscall.SIGCONT)
}

// LimitCPU limits the server to a share of a core, or with 0 lifts the limit (Linux only). Like a container's quota, it
// stops the server whenever that has used its share. It does so by signals, and so needs no privileges.
func (p *Process) LimitCPU(cores float64) {
	p.suspension.Lock()
	defer p.suspension.Unlock()
	p.suspension.cores = cores
	if cores > 0 && !p.suspension.hasLimiter {
		p.suspension.hasLimiter = true
		go p.enforceCPULimit()
	}
}

// enforceCPULimit runs until the server has ended. A late check lengthens the next stop, so the average holds on a busy
// machine too.
func (p *Process) enforceCPULimit() {
	var credit float64 // seconds of CPU time
	checked, used, isThrottled := time.Now(), CPUOf(p.PID()), false
	for pause := cpuCheckInterval; ; {
		select {
		case <-p.exited:
			return
		case <-time.After(pause):
		}
		p.suspension.Lock()
		cores := p.suspension.cores
		p.suspension.Unlock()
		now, usedNow := time.Now(), CPUOf(p.PID())
		credit = min(credit+cores*now.Sub(checked).Seconds()-(usedNow-used).Seconds(), cores*cpuPeriod.Seconds())
		checked, used, pause = now, usedNow, cpuCheckInterval
		hasExceeded := cores > 0 && credit < 0
		if hasExceeded {
			pause = cpuPeriod + time.Duration(-credit/cores*float64(time.Second))
		}
		if hasExceeded != isThrottled {
			isThrottled = hasExceeded
			_ = p.setSuspension(&p.suspension.isThrottled, isThrottled) // fails only when the server has ended
		}
	}
}
