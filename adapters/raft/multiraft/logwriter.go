package multiraft

import (
	"context"
	"fmt"
	"runtime"
	"sync"
)

// logWriter batches the pending writes of all Raft groups into one durable log write (group commit), and acknowledges
// them in order.
type logWriter struct {
	node   *Node
	wake   chan struct{}
	probes chan struct{}
	meter  latencyMeter

	writing sync.Mutex // held during a write
	mu      struct {
		sync.Mutex
		items []logItem
	}
}

type logItem struct {
	group  *group
	append *Append
}

func (l *logWriter) init(n *Node) {
	l.node = n
	l.probes = make(chan struct{}, 1)
	l.wake = make(chan struct{}, 1)
}

// add queues the writes of a group. The cores bound the queue: they limit their entries in flight.
func (l *logWriter) add(g *group, appends []*Append) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range appends {
		l.mu.items = append(l.mu.items, logItem{group: g, append: a})
	}
}

// release wakes the writer if writes are queued.
func (l *logWriter) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.mu.items) == 0 {
		return
	}
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *logWriter) run(ctx context.Context) {
	var items []logItem
	var writes []LogWrite
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.probes:
			if err := l.probe(); err != nil {
				l.node.fail(err)
				return
			}
			continue
		case <-l.wake:
		}
		runtime.Gosched() // let goroutines that are about to propose a write's other shards run first
		l.mu.Lock()
		items, l.mu.items = l.mu.items, items[:0]
		l.mu.Unlock()
		for rest := items; len(rest) > 0; {
			var n int
			var err error
			n, writes, err = l.writeBatch(rest, writes[:0])
			if err != nil {
				l.node.fail(err)
				return
			}
			l.node.Batch(func() {
				for _, i := range rest[:n] {
					i.group.post(Appended{Append: i.append})
				}
			})
			rest = rest[n:]
		}
		clear(items)
		clear(writes[:cap(writes)])
	}
}

// writeBatch durably writes the leading items that fit in one batch and returns their count.
func (l *logWriter) writeBatch(items []logItem, writes []LogWrite) (int, []LogWrite, error) {
	l.writing.Lock()
	defer l.writing.Unlock()
	n, writes := l.merge(items, writes)
	if len(writes) == 0 {
		return n, writes, nil
	}
	backlogBytes := 0
	for _, item := range items[:n] {
		if item.append.isBacklog {
			backlogBytes += dataBytes(item.append.Write.Entries)
		}
	}
	return n, writes, l.write(writes, backlogBytes)
}

// writeNow makes a durable write that does not come from a core.
func (l *logWriter) writeNow(writes []LogWrite, what string) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if len(writes) == 0 {
		return nil
	}
	if err := l.write(writes, 0); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// merge collects the writes of the leading items that fit in one batch and returns the item count. It skips the writes
// of groups that have been removed.
func (l *logWriter) merge(items []logItem, writes []LogWrite) (n int, _ []LogWrite) {
	bytes := 0
	for ; n < len(items); n++ {
		w := &items[n].append.Write
		bytes += dataBytes(w.Entries)
		if n > 0 && bytes > l.node.cfg.LogBatchBytesMax {
			break
		}
		if !w.IsEmpty() && !items[n].group.closed.Load() {
			writes = append(writes, *w)
		}
	}
	return n, writes
}

// write makes one timed log write; without writes that is a probe. The caller holds l.writing.
func (l *logWriter) write(writes []LogWrite, backlogBytes int) error {
	entries, bytes := 0, 0
	for i := range writes {
		entries += len(writes[i].Entries)
		bytes += dataBytes(writes[i].Entries)
	}
	clock := l.node.cfg.Clock
	start := clock.Monotonic()
	l.meter.begin(start, bytes, backlogBytes)
	err := l.node.cfg.Log.Write(writes)
	end := clock.Monotonic()
	l.meter.end(end)
	if err != nil {
		return fmt.Errorf("write log: %w", err)
	}
	if len(writes) > 0 {
		l.node.cfg.Observer.LogWritten(len(writes), entries, bytes, end-start)
	}
	return nil
}

func (l *logWriter) probe() error {
	l.writing.Lock()
	defer l.writing.Unlock()
	return l.write(nil, 0)
}
