package senders

import (
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// observeMax bounds the wait for another node's verdicts.
	observeMax = time.Second
	// observedMax bounds the probes in one call to that node.
	observedMax = 20_000
	// aheadMax is how far ahead a probe may be. A later one would seem to outlive every successor of its sender.
	aheadMax = 24 * time.Hour
	// historyMax is how far back the stored samples of an unknown series are compared, for a probe that is at most
	// lateMax from now.
	historyMax = 10 * time.Minute
	lateMax    = time.Hour
)

// Compare implements inbound.Senders.
func (s *Service) Compare(ctx context.Context, probes []inbound.SenderProbe) (result inbound.Comparison, _ error) {
	permission, err := inbound.PermissionOf(ctx)
	if err != nil {
		return result, err
	}
	latest := metric.Timestamp(s.config.Clock.Now().Add(aheadMax).UnixMicro())
	removals := s.list().Removals()
	indexes := make([]int, 0, len(probes))
	evidence := make([]sender.Probe, 0, len(probes))
	for i, p := range probes {
		if p.At <= latest && permission.Writes.Has(p.Series) {
			p.Probe.Series += removals // What led to a removed entry must not list it again.
			indexes = append(indexes, i)
			evidence = append(evidence, p.Probe)
		}
	}
	verdicts := s.Observe(evidence)
	s.observeCentrally(ctx, evidence, verdicts)
	s.compareWithStored(ctx, probes, indexes, verdicts)

	var found []sender.Entry
	for k, v := range verdicts {
		p := &probes[indexes[k]]
		if v.Needs != sender.None && s.list().Find(p.Key, p.Series).By < v.Needs {
			found = append(found, sender.Entry{Key: p.Key, By: v.Needs, MixedFrom: v.SharedFrom, MixedTo: p.At})
		}
	}
	if err := s.separate(ctx, permission.Writes, found); err != nil {
		return result, err
	}
	list := s.list()
	for k, v := range verdicts {
		p := &probes[indexes[k]]
		switch entry := list.Find(p.Key, p.Series); {
		case entry.By > p.Applied:
			result.Separated = append(result.Separated, entry)
		case v.Needs != sender.None:
			result.Rejected = append(result.Rejected, indexes[k])
		case v.IsShared:
			result.Shared = append(result.Shared, indexes[k])
		}
	}
	return result, nil
}

// Observe passes probes to this node's tracker. It serves outbound.Node.ObserveSenders.
func (s *Service) Observe(probes []sender.Probe) []sender.Verdict {
	verdicts := make([]sender.Verdict, len(probes))
	s.resources.Lock()
	defer s.resources.Unlock()
	for i, p := range probes {
		verdicts[i] = s.resources.Observe(p)
	}
	return verdicts
}

// observeCentrally adds to the verdicts of senders without an ID those of the node that sees all of them, since each
// may keep to a gateway of its own. If that node fails, the gateway's verdicts remain.
func (s *Service) observeCentrally(ctx context.Context, probes []sender.Probe, verdicts []sender.Verdict) {
	var indexes []int
	for i, p := range probes {
		if !p.HasID {
			indexes = append(indexes, i)
		}
	}
	if len(indexes) == 0 {
		return
	}
	node := s.centralNode()
	if node == s.config.Self {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, observeMax)
	defer cancel()
	for some := range slices.Chunk(indexes, observedMax) {
		sent := make([]sender.Probe, len(some))
		for k, i := range some {
			sent[k] = probes[i]
		}
		central, err := s.config.Peers.At(node).ObserveSenders(ctx, sent)
		if err != nil || len(central) != len(sent) {
			return
		}
		for k, i := range some {
			verdicts[i] = verdicts[i].Join(central[k])
		}
	}
}

// centralNode returns the first member that responds.
func (s *Service) centralNode() cluster.NodeID {
	for _, id := range s.config.Members.NodeIDs() {
		if id == s.config.Self || !s.config.Members.Silent(id) {
			return id
		}
	}
	return s.config.Self
}

// compareWithStored looks for another process in the stored samples of the counters that no tracker knows, as after a
// restart of the node. verdicts are those of the probes with the indexes. If the read fails, they remain, and the
// trackers find the processes one export later.
func (s *Service) compareWithStored(
	ctx context.Context, probes []inbound.SenderProbe, indexes []int, verdicts []sender.Verdict,
) {
	now := s.config.Clock.Now()
	var unknown []int
	var series []metric.Series
	within := metric.NoTime
	for k, i := range indexes {
		p := &probes[i]
		isCounterOfProcess := p.IsProcess && p.StartNanos != 0 && p.IsCounter && !p.IsBrief()
		isRecent := now.Sub(p.At.Time()).Abs() < lateMax
		if isCounterOfProcess && isRecent && !verdicts[k].IsKnown && !p.HasID && p.Applied < sender.ByStartTime {
			unknown = append(unknown, k)
			series = append(series, p.Series)
			within = within.Hull(metric.Between(historyStart(p.Probe), p.At-1))
		}
	}
	stored, err := s.values(ctx, series, within)
	if err != nil {
		return
	}
	for _, k := range unknown {
		p := &probes[indexes[k]]
		var values []float64
		for _, sample := range stored[p.Series.Key()] {
			if sample.at >= historyStart(p.Probe) && sample.at < p.At {
				values = append(values, sample.value)
			}
		}
		if p.Resumes(values) {
			verdicts[k] = sender.Verdict{IsShared: true, SharedFrom: p.Start(), Needs: sender.ByStartTime}
		}
	}
}

// historyStart returns the time from which stored samples are compared with a probe.
func historyStart(p sender.Probe) metric.Timestamp {
	return max(p.Start(), p.At-metric.Timestamp(historyMax.Microseconds()))
}
