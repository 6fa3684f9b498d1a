package system

/*
#cgo LDFLAGS: -Wl,--wrap=pthread_create
#include <pthread.h>
#include <sys/prctl.h>

int __real_pthread_create(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *);

// Whenever a thread of the process works or waits for the disk, Go's monitor wakes up each 20 microseconds plus the slack that Linux
// allows its timers, 50 by default. That takes a seventh of the processor time of a cluster. So the monitor gets a slack of a
// millisecond. The other threads keep theirs, for they nap before they take work from each other.
//
// A thread inherits the slack of its creator, and the monitor is the first one, made before any Go code of ours runs: hence a wrapper,
// which the linker puts in. A process with another slack than the default, such as systemd's TimerSlackNSec, is left alone.
int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument) {
	enum { usual_ns = 50000, monitor_ns = 1000000 };
	static int began_with; // set while there is one thread
	int own = prctl(PR_GET_TIMERSLACK), slack = began_with;
	if (began_with == 0) {
		began_with = own > 0 ? own : -1;
		slack = monitor_ns;
	}
	if (began_with != usual_ns || slack == own) {
		return __real_pthread_create(thread, attributes, run, argument);
	}
	prctl(PR_SET_TIMERSLACK, (unsigned long)slack);
	int err = __real_pthread_create(thread, attributes, run, argument);
	prctl(PR_SET_TIMERSLACK, (unsigned long)own);
	return err;
}
*/
import "C"
