package system

/*
#include <sys/prctl.h>

// Whenever a thread of the process works or waits for the disk, Go's monitor wakes up each 20 microseconds plus the slack that Linux
// allows timers, 50 by default. That took a seventh of the processor time of a cluster. Threads inherit their slack, and the monitor
// is started before any Go code runs: hence a constructor. Another value, such as systemd's TimerSlackNSec, stays.
__attribute__((constructor)) static void loosen_timers(void) {
	enum { usual_ns = 50000, wanted_ns = 200000 };
	if (prctl(PR_GET_TIMERSLACK) == usual_ns) {
		prctl(PR_SET_TIMERSLACK, (unsigned long)wanted_ns);
	}
}
*/
import "C"
