package ingest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// Guard returns a proposer for the commands of other nodes that passes their deletions through the gate.
func (g *DeletionGate) Guard(next outbound.BatchProposer, clock outbound.Clock) outbound.BatchProposer {
	guard := &deletionGuard{BatchProposer: next, gate: g, clock: clock}
	for range g.View.State().Blueprint().Shards.Count() {
		turn := make(chan lateAdmission, 1)
		turn <- lateAdmission{}
		guard.turns = append(guard.turns, turn)
	}
	return guard
}

type deletionGuard struct {
	outbound.BatchProposer

	gate  *DeletionGate
	clock outbound.Clock
	turns []chan lateAdmission // by shard; empty while a deletion is at the gate
}

// lateAdmission is a deletion that was admitted after its sender had stopped waiting. Its retry passes without reads,
// which would take too long again.
type lateAdmission struct {
	body  string
	until time.Duration // monotonic
}

func isDeletion(c outbound.ShardCommand) bool {
	_, inner := command.Unwrap(c.Command)
	h, _, err := command.DecodeHeader(inner)
	return err == nil && (h.Kind == command.Delete || h.Kind == command.DeleteSeries)
}

// Propose implements outbound.Proposer. It also returns the Corrupt of the gate.
func (g *deletionGuard) Propose(ctx context.Context, id shard.ID, data []byte) ([]byte, error) {
	if int(id) < len(g.turns) && isDeletion(outbound.ShardCommand{Shard: id, Command: data}) {
		switch err := g.admit(ctx, id, data); {
		case err == nil:
		case fault.KindOf(err) == fault.Corrupt:
			return nil, err
		default:
			return nil, outbound.ErrNotProposed.WithCause(err)
		}
	}
	return g.BatchProposer.Propose(ctx, id, data)
}

// ProposeEach implements outbound.BatchProposer.
func (g *deletionGuard) ProposeEach(
	ctx context.Context, commands []outbound.ShardCommand, onResult func(int, []byte, error),
) {
	if !slices.ContainsFunc(commands, isDeletion) {
		g.BatchProposer.ProposeEach(ctx, commands, onResult)
		return
	}
	var work sync.WaitGroup
	for i, c := range commands {
		work.Go(func() {
			outcome, err := g.Propose(ctx, c.Shard, c.Command)
			onResult(i, outcome, err)
		})
	}
	work.Wait()
}

func (g *deletionGuard) admit(ctx context.Context, id shard.ID, data []byte) error {
	_, inner := command.Unwrap(data)
	h, body, _ := command.DecodeHeader(inner) // isDeletion has checked it.
	d, err := command.DecodeDelete(h, body)
	if err != nil {
		return err
	}
	var late lateAdmission
	select {
	case late = <-g.turns[id]:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { g.turns[id] <- late }()
	if late.body == string(body) && g.clock.Monotonic() < late.until {
		late = lateAdmission{}
		return nil
	}
	if err := g.gate.Admit(context.WithoutCancel(ctx), d, id); err != nil || ctx.Err() == nil {
		return err
	}
	late = lateAdmission{body: string(body), until: g.clock.Monotonic() + verifyMax}
	return context.Cause(ctx)
}
