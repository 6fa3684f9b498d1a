package archive

import (
	"context"
	"time"
)

const timeWaitMax, timePollInterval = 5 * time.Second, 50 * time.Millisecond

// awaitTime waits a moment for the cluster time. A node is ready before its first heartbeat brings that.
func (a *Admin) awaitTime(ctx context.Context) {
	for range timeWaitMax / timePollInterval {
		if _, known := a.Replies.Times().Earliest(); known || ctx.Err() != nil {
			return
		}
		<-a.Timer.After(timePollInterval)
	}
}
