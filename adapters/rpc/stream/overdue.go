package stream

import (
	"context"
	"time"
)

const (
	// overdueAfter is how long all proposals must be without a response before the path to their node is checked.
	overdueAfter = 500 * time.Millisecond
	// checkPause follows each check, so that a busy node or a slow link gets few of them.
	checkPause = 2 * time.Second
)

// watch calls check whenever responses are overdue, until ctx ends. The server's heartbeats show only that the way back
// works, and a late response may just as well come from a busy node, so neither decides about the connection.
func (p *Proposals) watch(ctx context.Context, check func(context.Context)) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.sending:
		}
		for p.isAwaiting() && ctx.Err() == nil {
			p.checkIfOverdue(ctx, check)
		}
	}
}

// checkIfOverdue waits for overdueAfter, and calls check unless a response has arrived. A response also cancels it.
func (p *Proposals) checkIfOverdue(ctx context.Context, check func(context.Context)) {
	silence, cancel := context.WithCancel(ctx)
	defer cancel()
	p.mu.Lock()
	p.mu.endSilence = cancel
	p.mu.Unlock()
	pause(ctx, overdueAfter)
	if silence.Err() == nil && p.isAwaiting() {
		check(silence)
		pause(ctx, checkPause)
	}
}

func (p *Proposals) isAwaiting() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.mu.pending) > 0
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
