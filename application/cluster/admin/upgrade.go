package admin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// reportsWaitMax bounds the wait for the nodes' first reports.
const reportsWaitMax = 5 * time.Second

var errNoReports = fault.New(fault.Unavailable, "versions_unknown",
	"the nodes have not reported yet which version they run; try again").WithRetryAfter(time.Second)

// Upgrade implements inbound.Cluster.
func (s *Service) Upgrade(ctx context.Context) (cluster.FormatLevel, error) {
	state, err := s.state()
	if err != nil {
		return 0, err
	}
	reports, err := s.allReports(ctx)
	if err != nil {
		return 0, err
	}
	level := state.FormatLevel()
	for _, r := range reports {
		level = max(level, r.FormatLevel)
	}
	if level == state.FormatLevel() {
		return level, nil
	}
	if behind := behindOf(reports, level); len(behind) > 0 {
		return 0, fault.Newf(fault.Conflict, "version_behind",
			"format level %d cannot be switched on: %s; start the newer version there, or remove the node",
			level, strings.Join(behind, ", "))
	}
	if err := s.propose(ctx, meta.Command{FormatLevel: level}); err != nil {
		return 0, err
	}
	return level, s.awaitView(ctx, func(state *cluster.State) bool { return state.FormatLevel() >= level },
		fault.New(fault.Unavailable, "upgrade_unseen",
			"the cluster was upgraded, but this node has not received the change yet"))
}

// allReports returns the reports of all nodes. It waits for those that are missing just after a start, but no longer
// than reportsWaitMax: such nodes may not run. It returns an error if there is no report at all.
func (s *Service) allReports(ctx context.Context) ([]outbound.HeardReport, error) {
	late := s.Timer.After(reportsWaitMax)
	for {
		_, reports, err := s.reports(ctx)
		if err != nil {
			return nil, err
		}
		missing := 0
		for _, r := range reports {
			if r.FormatLevel == 0 {
				missing++
			}
		}
		if missing == 0 {
			return reports, nil
		}
		select {
		case <-s.Timer.After(searchRetryWait):
			continue
		case <-ctx.Done():
			return nil, outbound.WaitError(ctx, errNoReports)
		case <-late:
		}
		if missing == len(reports) {
			return nil, errNoReports
		}
		return reports, nil
	}
}

// behindOf describes the nodes that cannot read the formats of a level, or may not be able to.
func behindOf(reports []outbound.HeardReport, level cluster.FormatLevel) []string {
	var behind []string
	for _, r := range reports {
		switch {
		case r.FormatLevel == 0:
			behind = append(behind, fmt.Sprintf("node %s has not said which version it runs", r.Node))
		case r.FormatLevel < level:
			behind = append(behind,
				fmt.Sprintf("node %s runs %s, which reads up to level %d", r.Node, r.Version, r.FormatLevel))
		}
	}
	return behind
}
