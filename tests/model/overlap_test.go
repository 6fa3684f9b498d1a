package model

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

// client sends edits one after another, and repeats each until it has a response. It never ends a fault.
type client struct {
	edits        []*edit
	isBackground bool // it stops when the others have finished

	gateways []*node.Client
	delays   []time.Duration // before each edit
}

func (c client) run(ctx context.Context, finished <-chan struct{}) error {
	for i, e := range c.edits {
		select {
		case <-finished:
			return nil
		case <-time.After(c.delays[i]):
		}
		if err := retry(ctx, *patienceFlag, func(ctx context.Context) error {
			return e.attempt(ctx, c.gateways[(i+e.failures)%len(c.gateways)])
		}); err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
	}
	return nil
}

// runClients returns the edits that the clients have sent. They run under the current faults, or while a node crashes.
func (w *world) runClients(clients []client) (sent []*edit, err error) {
	pace, err := w.measurePace()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	var foreground, all sync.WaitGroup
	finished := make(chan struct{})
	errs := make([]error, len(clients))
	for i, c := range clients {
		c = w.schedule(c, pace)
		group := &foreground
		if c.isBackground {
			group = &all
		}
		group.Go(func() { errs[i] = c.run(ctx, finished) })
	}
	all.Go(func() {
		foreground.Wait()
		close(finished)
	})
	if err = w.disturb(pace); err != nil {
		cancel()
	}
	all.Wait()
	for _, c := range clients {
		for _, e := range c.edits {
			if !e.began.IsZero() {
				sent = append(sent, e)
			}
		}
	}
	return sent, errors.Join(err, errors.Join(errs...))
}

// measurePace returns how long a command takes to start. Delays of this size make requests and crashes meet imports,
// however busy the machine is. No check depends on them.
func (w *world) measurePace() (time.Duration, error) {
	ctx, cancel := context.WithTimeout(w.ctx, *patienceFlag)
	defer cancel()
	began := time.Now()
	err := command("import", "--help")(ctx, w.gateway().Client)
	return time.Since(began), err
}

// schedule gives a client its gateways and delays.
func (w *world) schedule(c client, pace time.Duration) client {
	for range w.gateways() {
		c.gateways = append(c.gateways, w.gateway().Client)
	}
	w.turn++
	c.delays = make([]time.Duration, len(c.edits))
	for i := range c.delays {
		if i == 0 || (!c.isBackground && w.oneIn(2)) {
			c.delays[i] = w.durationUpTo(pace)
		}
	}
	return c
}

// disturb sometimes kills a node amid the edits, and starts it again. It ends faults that may block the edits.
func (w *world) disturb(pace time.Duration) error {
	if w.oneIn(3) && len(w.soundNodes()) == len(w.Nodes) {
		n := pick(w, w.Nodes...)
		w.notef("(kills %s)", n.Name)
		if err := fleet.Pause(w.ctx, pace+w.durationUpTo(2*pace)); err != nil {
			return err
		}
		w.kill(n)
		if err := w.healNodes(); err != nil {
			return err
		}
	}
	if !w.isExcused(archived) && !w.mayRejectWrites() {
		return nil
	}
	if err := fleet.Pause(w.ctx, w.durationUpTo(excusedMax)); err != nil {
		return err
	}
	return w.heal()
}
