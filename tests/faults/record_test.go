package faults

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"syscall"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// recording is what a phase does without faults.
type recording struct {
	calls map[operation]int
	cuts  []cut // the last one is after the phase
}

// cut is what a power cut leaves.
type cut struct {
	name  string
	state state
}

// record runs the phase once. The fsyncs of the ignored kind of file have no effect.
func (p phase) record(ctx context.Context, r *rig, ignored string) (*recording, error) {
	rec := &recording{calls: map[operation]int{}}
	err := p.begin(ctx, r, ignored, func(o operation, v *volume) syscall.Errno {
		rec.calls[o]++
		if o.op == fleet.OpSync {
			name := fmt.Sprintf("%s:%d", o.kind, rec.calls[o])
			rec.add("cut:"+name, state{v.syncedImage(), r.ledger()})
			rec.add("torn:"+name, state{v.tornImage(r.randomFor(p.name + name)), r.ledger()})
		}
		return 0
	})
	if err != nil {
		return nil, err
	}
	err = r.run(ctx, p.steps...)
	r.disk.observe(nil)
	if err == nil && len(rec.cuts) == 0 {
		err = errors.New("the phase made no fsync")
	}
	rec.cuts = append(rec.cuts, cut{"cut:end", r.cutPower()})
	return rec, errors.Join(err, r.kill(ctx))
}

// cutPower returns what a power cut would leave now. The nodes keep running.
func (r *rig) cutPower() state { return state{r.disk.syncedImage(), r.ledger()} }

// add adds a cut, unless an earlier one has left the same.
func (rec *recording) add(name string, s state) {
	for _, c := range rec.cuts {
		if c.state.ledger == s.ledger && maps.EqualFunc(c.state.image, s.image, bytes.Equal) {
			return
		}
	}
	rec.cuts = append(rec.cuts, cut{name, s})
}

// discover returns the points of the phase.
func (p phase) discover(ctx context.Context, r *rig) ([]point, error) {
	rec, err := p.record(ctx, r, *ignoreSyncs)
	if err != nil {
		return nil, err
	}
	var points []point
	for _, c := range rec.cuts {
		points = append(points, point{
			name: c.name, pinned: p.fixture.nodes > 1,
			try: func(r *rig, ctx context.Context) error { return r.checkState(ctx, c.state) },
		})
	}
	for o, calls := range rec.calls {
		for _, f := range r.failuresOf(o, calls) {
			points = append(points, point{
				name: f.name(), try: func(r *rig, ctx context.Context) error { return f.try(ctx, r, p) },
			})
		}
	}
	return points, nil
}
