package routing

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// listWaitMax is how long a request for the alerts waits for rule groups that are moving to another node.
const listWaitMax = 3 * time.Second

// lister lets concurrent requests for the alerts share one listing, and consecutive listings one grouping.
type lister struct {
	started  atomic.Uint64 // the number of the newest listing
	turn     chan struct{} // held during a listing; guards the fields below
	last     listing
	grouping grouping
}

type listing struct {
	number uint64
	ended  time.Duration // monotonic
	result inbound.AlertGroups
	err    error
}

// grouping is a result of outbound.AlertRouter.Group with everything that it depends on.
type grouping struct {
	digests    []uint64
	generation uint64
	minute     time.Time // time intervals begin and end at whole minutes
	groups     []routing.Group
}

// AlertGroups implements inbound.Routing. The result is shared, and must not be modified. It comes from a listing that
// began after the call, so it has every alert that was posted before.
func (s *Service) AlertGroups(ctx context.Context) (inbound.AlertGroups, error) {
	l := &s.lister
	arrived := s.c.Clock.Monotonic()
	earlier := l.started.Load()
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return inbound.AlertGroups{}, ctx.Err()
	}
	if l.last.number > earlier || (l.last.err != nil && l.last.ended > arrived) {
		return l.last.result, l.last.err
	}
	number := l.started.Add(1)
	result, err := s.list(ctx, arrived+listWaitMax)
	if ctx.Err() == nil { // one client's cancellation must not fail the others
		l.last = listing{number: number, ended: s.c.Clock.Monotonic(), result: result, err: err}
	}
	return result, err
}

// list collects and groups the alerts. It waits for missing rule groups until a monotonic time.
func (s *Service) list(ctx context.Context, until time.Duration) (result inbound.AlertGroups, _ error) {
	table := routing.NewTable(nil, s.c.Clock.Monotonic())
	for {
		if _, err := s.collect(ctx, table); err != nil {
			return result, err
		}
		result.MissingSources = table.Missing(s.c.Owners.View())
		if result.MissingSources == 0 || s.c.Clock.Monotonic() >= until {
			break
		}
		if !outbound.Sleep(ctx, s.c.Timer, roundSpacing) {
			return result, ctx.Err()
		}
	}
	table.Changes(s.c.Clock.Now())
	groups, err := s.group(ctx, table)
	for _, g := range groups {
		g.Alerts = slices.Clone(g.Alerts)
		for i := range g.Alerts {
			a := &g.Alerts[i]
			a.Alert = table.Alert(a.Key()) // digests do not cover UpdatedAt and ValidUntil
			a.SilencedBy = s.c.Silences.Matching(a.Labels)
		}
		result.Groups = append(result.Groups, g)
	}
	return result, err
}

// group returns the groups of a table's firing alerts. It computes them only after a change.
func (s *Service) group(ctx context.Context, table *routing.Table) (_ []routing.Group, err error) {
	last := s.lister.grouping
	next := grouping{
		digests: slices.Sorted(slices.Values(table.Digests())), generation: s.c.Router.Config().Generation,
		minute: s.c.Clock.Now().Truncate(time.Minute),
	}
	sameAlerts := slices.Equal(next.digests, last.digests)
	if sameAlerts && next.generation == last.generation && next.minute.Equal(last.minute) {
		return last.groups, nil
	}
	next.groups, err = s.c.Router.Group(ctx, table.Firing())
	if err == nil {
		s.lister.grouping = next
	}
	return next.groups, err
}
