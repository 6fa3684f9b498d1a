package delivery

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// historyKind is the kind of the history's records. Each node has one key, and each version of its record is a
	// JSON array of outcomes.
	historyKind = "history"
	// batchBytesMax keeps a record below the store's limit, even if it cannot be compressed.
	batchBytesMax = 2 * notification.AttemptBytesMax
	// batchSpanMax bounds the distance between the time of a record and those of its outcomes.
	batchSpanMax = time.Minute
	// queuedBytesMax bounds the outcomes that wait for the store.
	queuedBytesMax = 16 << 20
	storeRetry     = time.Second
	// exitTimeout is how long a node that shuts down tries to store the rest.
	exitTimeout = time.Second
	recordTask  = "record the outcomes of notifications"
)

var _ outbound.NotificationHistory = (*History)(nil)

// HistoryConfig is what a History needs.
type HistoryConfig struct {
	Node     string // the name of this one
	Store    outbound.NotificationStore
	Clock    outbound.Clock
	Timer    outbound.Timer
	Observer outbound.TaskObserver
}

// History stores the outcomes of this node's notifications in the background. It is safe for concurrent use.
type History struct {
	c    HistoryConfig
	wake chan struct{}
	mu   struct {
		sync.Mutex
		queue   []notification.Attempt
		bytes   int // of queue
		dropped int // since the last batch
	}

	// Only Run uses the following fields.
	unsaved *outbound.NotificationRecord // a retry repeats it exactly, so that it is stored once
	version metric.Timestamp             // of the last record
}

// NewHistory returns a history. Call Run on every node.
func NewHistory(c HistoryConfig) *History { return &History{c: c, wake: make(chan struct{}, 1)} }

// Record implements outbound.NotificationHistory.
func (h *History) Record(o notification.Attempt) {
	o.Time = h.c.Clock.Now().UTC().Truncate(time.Microsecond)
	o.Node = h.c.Node
	o = o.Bounded()
	size := o.Size()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.mu.bytes+size > queuedBytesMax {
		h.mu.dropped++
		return
	}
	h.mu.queue = append(h.mu.queue, o)
	h.mu.bytes += size
	select {
	case h.wake <- struct{}{}:
	default:
	}
}

// Run stores the outcomes until ctx ends. Stop it after whatever sends notifications.
func (h *History) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		wake, retry := h.wake, (<-chan time.Time)(nil)
		if !h.flush(ctx) {
			wake = nil
			retry = h.c.Timer.After(storeRetry)
		}
		select {
		case <-ctx.Done():
		case <-wake:
		case <-retry:
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), exitTimeout)
	defer cancel()
	h.flush(ctx)
	return nil
}

// flush stores the queue, and returns false if it has to be called again. It gives up what can never be stored.
func (h *History) flush(ctx context.Context) bool {
	for {
		if h.unsaved == nil {
			h.unsaved = h.nextRecord()
		}
		if h.unsaved == nil {
			return true
		}
		records := []outbound.NotificationRecord{*h.unsaved}
		err := h.c.Store.Save(ctx, historyKind, records)
		if err != nil && ctx.Err() != nil {
			return false
		}
		if err != nil {
			h.c.Observer.TaskFailed(recordTask, err)
		}
		if fault.IsTransient(err) {
			return false
		}
		h.unsaved = nil
		h.version = records[0].Version
	}
}

// nextRecord takes the oldest outcomes from the queue. It returns nil if there are none.
func (h *History) nextRecord() *outbound.NotificationRecord {
	batch, dropped := h.takeBatch()
	if dropped > 0 {
		h.c.Observer.TaskFailed(recordTask, fmt.Errorf("%d are lost, since the queue was full", dropped))
	}
	if len(batch) == 0 {
		return nil
	}
	value, err := json.Marshal(batch)
	if err != nil { // the clock is beyond the year 9999
		h.c.Observer.TaskFailed(recordTask, err)
		return nil
	}
	record := &outbound.NotificationRecord{
		Key: h.c.Node, Value: value, AsOf: metric.Timestamp(batch[0].Time.UnixMicro()),
	}
	if h.version.Time().Sub(batch[0].Time) < batchSpanMax/2 { // otherwise the clock was set back
		record.Version = h.version
	}
	return record
}

func (h *History) takeBatch() (batch []notification.Attempt, dropped int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	bytes := 0
	for _, o := range h.mu.queue {
		size := o.Size()
		if len(batch) > 0 && (bytes+size > batchBytesMax || o.Time.Sub(batch[0].Time).Abs() > batchSpanMax/4) {
			break
		}
		batch = append(batch, o)
		bytes += size
	}
	clear(h.mu.queue[:len(batch)])
	h.mu.queue = h.mu.queue[len(batch):]
	h.mu.bytes -= bytes
	dropped = h.mu.dropped
	h.mu.dropped = 0
	return batch, dropped
}
