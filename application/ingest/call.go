package ingest

import (
	"cmp"
	"context"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// call drives one write. A single proposal or pause runs in the caller's goroutine. If there are several at once, each
// gets its own goroutine, and the call waits for all of them.
type call struct {
	recorder   *Recorder
	write      *Write
	running    int             // number of goroutines
	retriesEnd <-chan struct{} // see run
	// contextEnded is set once the call has seen the end of its context, or of its retries.
	contextEnded bool
	// inbox receives the results of goroutines, and effects for this write that events of other calls caused. It has
	// space for one message of each task, so senders never block.
	inbox   chan message
	effects []Effect // to be done
}

type message struct {
	finished bool // a goroutine has finished with event; else the message is an effect
	event    Event
	effect   Effect
}

func newCall(r *Recorder) *call {
	c := &call{recorder: r, write: &Write{}, inbox: make(chan message, 2)}
	c.write.Owner = c
	return c
}

// run drives the write until it is done. Once retriesEnd is closed, at the latest with ctx, a failed proposal ends it.
func (c *call) run(ctx context.Context, retriesEnd <-chan struct{}) (inbound.RecordReply, error) {
	c.retriesEnd = retriesEnd
	c.effects = c.effects[:0]
	c.step(Event{Kind: Submitted, Write: c.write})
	for !c.write.done {
		ev, ok := c.act(ctx)
		if !ok {
			ev, ok = c.receive(ctx)
		}
		if ok {
			c.step(ev)
		} else if c.contextEnded && c.running == 0 {
			c.end(ctx)
		}
	}
	return c.write.Result()
}

// step passes an event to the gateway and its effects to the calls that they belong to. It holds the lock meanwhile, so
// that end finds every effect that was sent.
func (c *call) step(ev Event) {
	g := &c.recorder.mu
	g.Lock()
	defer g.Unlock()
	c.stepLocked(ev)
}

func (c *call) stepLocked(ev Event) {
	g := &c.recorder.mu
	g.effects = g.gateway.Step(ev, g.effects[:0])
	for i, e := range g.effects {
		if e.Write == c.write {
			c.effects = append(c.effects, e)
		} else if owner, ok := e.Write.Owner.(*call); ok && e.Kind != Done {
			owner.inbox <- message{effect: e}
		}
		g.effects[i] = Effect{}
	}
}

// act carries out the pending effects. If there is only one and no goroutine is running, it does so itself and returns
// the event. Otherwise it starts goroutines, which send their events to the inbox.
func (c *call) act(ctx context.Context) (Event, bool) {
	c.proposeTogether(ctx)
	for len(c.effects) > 0 {
		e := c.effects[0]
		alone := len(c.effects) == 1 && c.running == 0 && len(c.inbox) == 0
		c.effects = c.effects[:copy(c.effects, c.effects[1:])]
		switch {
		case e.Kind == Done:
		case e.Kind == Prepare:
			c.write.Prepare(c.recorder.options.Shards, c.recorder.options.Series)
			c.grow(len(c.write.stores) + 1)
			return Event{Kind: Prepared, Write: c.write}, true
		case e.Kind == Encode:
			e.Task.Encode()
			return Event{Kind: Encoded, Task: e.Task}, true
		case c.contextEnded && e.Kind.awaitsOutcome():
			return Event{Kind: Proposed, Task: e.Task, Err: errTooLate}, true
		case c.contextEnded:
		case alone:
			ev, ok := c.do(ctx, e)
			if ok {
				return ev, true
			}
			c.contextEnded = true
		default:
			c.running++
			go func(inbox chan<- message) {
				ev, _ := c.do(ctx, e)
				inbox <- message{finished: true, event: ev}
			}(c.inbox)
		}
	}
	return Event{}, false
}

// proposeTogether proposes all commands that are ready at once, if they are more than one.
func (c *call) proposeTogether(ctx context.Context) {
	if len(c.effects) < 2 || ctx.Err() != nil {
		return
	}
	var commands []outbound.ShardCommand
	var tasks []*Task
	others := c.effects[:0:0]
	for _, e := range c.effects {
		if e.Kind != Propose {
			others = append(others, e)
			continue
		}
		commands, tasks = append(commands,
			outbound.ShardCommand{Shard: e.Task.shard, Command: e.Command}), append(tasks, e.Task)
	}
	if len(commands) < 2 {
		return
	}
	c.effects = others
	c.running += len(commands)
	go func(inbox chan<- message) {
		c.recorder.options.Proposer.ProposeEach(ctx, commands, func(i int, outcome []byte, err error) {
			inbox <- message{finished: true, event: Event{Kind: Proposed, Task: tasks[i], Outcome: outcome, Err: err}}
		})
	}(c.inbox)
}

// grow enlarges the inbox. It may only be called while no task is running.
func (c *call) grow(size int) {
	if cap(c.inbox) < size {
		c.inbox = make(chan message, size)
	}
}

// do calls another node or pauses, and returns the resulting event. It returns false if there is no time to retry.
func (c *call) do(ctx context.Context, e Effect) (Event, bool) {
	if e.Kind.awaitsOutcome() {
		ev := Event{Kind: Proposed, Task: e.Task, Err: errTooLate}
		switch {
		case ctx.Err() != nil:
		case e.Kind == Claim:
			ev.Outcome, ev.Err = c.recorder.options.Proposer.Claim(ctx, e.Task.shard, e.Command)
		default:
			ev.Outcome, ev.Err = c.recorder.options.Proposer.Propose(ctx, e.Task.shard, e.Command)
		}
		return ev, true
	}
	select {
	case <-c.recorder.options.Timer.After(e.Wait):
		return Event{Kind: TimerFired, Task: e.Task}, true
	case <-c.retriesEnd:
		return Event{}, false
	}
}

// receive waits for a message or for the end of the context. After that end it only waits for goroutines.
func (c *call) receive(ctx context.Context) (Event, bool) {
	if c.contextEnded && c.running == 0 {
		return Event{}, false
	}
	end := ctx.Done()
	if c.contextEnded {
		end = nil
	}
	select {
	case m := <-c.inbox:
		return c.take(m)
	case <-end:
		c.contextEnded = true
		return Event{}, false
	}
}

func (c *call) take(m message) (Event, bool) {
	if !m.finished {
		c.effects = append(c.effects, m.effect)
		return Event{}, false
	}
	c.running--
	c.contextEnded = c.contextEnded || m.event.Kind == 0
	return m.event, m.event.Kind != 0
}

// end interrupts the write. Proposals that were sent to the inbox but not started are reported as not proposed first,
// so that their outcome does not count as unknown.
func (c *call) end(ctx context.Context) {
	g := &c.recorder.mu
	g.Lock()
	defer g.Unlock()
	for len(c.inbox) > 0 {
		if m := <-c.inbox; m.effect.Kind.awaitsOutcome() {
			c.stepLocked(Event{Kind: Proposed, Task: m.effect.Task, Err: errTooLate})
		}
	}
	c.stepLocked(Event{Kind: Interrupted, Write: c.write, Err: cmp.Or(ctx.Err(), context.DeadlineExceeded)})
}
