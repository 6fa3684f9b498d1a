//go:build !hangs

package bootstrap

import "github.com/raftmetrics/raftmetrics/ports/progress"

// withHangSwitch returns the watchdog as it is. Only tests build the switch.
func withHangSwitch(w progress.Watchdog) progress.Watchdog { return w }
