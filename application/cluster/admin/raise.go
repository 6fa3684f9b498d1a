package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/raftmetrics/raftmetrics/application/cluster/join"
	"github.com/raftmetrics/raftmetrics/application/cluster/lead"
	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// RaiseToMin returns nil once this node knows that the cluster has at least cluster.LevelMin, and tells health what it
// waits for until then. It returns join.ErrMemberTooOld if a running member cannot read that level.
//
// A member that is down does not count, or one dead machine would keep the cluster closed, with no API to remove it. It
// exits if it returns with a version that is too old.
func (s *Service) RaiseToMin(ctx context.Context, health join.Health) error {
	isRaised := func() bool { return s.View.State().FormatLevel() >= cluster.LevelMin }
	waits := fmt.Sprintf("waits for the cluster's format level to rise from %d to %d",
		s.View.State().FormatLevel(), cluster.LevelMin)
	health.Waits(func() string { return waits })
	defer health.Waits(nil)
	for reported := ""; !isRaised(); {
		changed := s.View.Changed()
		err := s.proposeMin(ctx)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, join.ErrMemberTooOld):
			return err
		case isRaised():
			return nil
		case err != nil && s.obstacle(err) != reported:
			reported = s.obstacle(err)
			reason := waits + ": " + reported
			health.Waits(func() string { return reason })
			s.Observer.TaskFailed("raise the format level", errors.New(reported))
		}
		select {
		case <-changed:
		case <-s.Timer.After(searchRetryWait):
		case <-ctx.Done():
		}
	}
	return nil
}

// proposeMin proposes cluster.LevelMin, unless a running member cannot read it.
func (s *Service) proposeMin(ctx context.Context) error {
	reports, err := s.allReports(ctx)
	if err != nil {
		return err
	}
	// The leader may still have this node's report from before its restart, by the previous version.
	reports = slices.DeleteFunc(reports, func(r outbound.HeardReport) bool {
		return r.Node == s.Self || r.FormatLevel == 0 || r.Age > lead.SilentAfter
	})
	if behind := behindOf(reports, cluster.LevelMin); len(behind) > 0 {
		return join.MembersTooOld(behind)
	}
	return s.propose(ctx, meta.Command{FormatLevel: cluster.LevelMin})
}

// obstacle says why proposeMin has failed, and what an operator can do.
func (s *Service) obstacle(err error) string {
	switch {
	case s.Membership.IsRemoved():
		return "the cluster has removed this node"
	case errors.Is(err, errNoLeader):
		return fmt.Sprintf(
			"that needs a majority of the nodes %v; start those that are down",
			s.View.State().MetaNodes(),
		)
	}
	return fault.From(err).Message()
}
