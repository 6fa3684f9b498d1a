package rpc

import (
	"errors"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func encodeStatus(list []outbound.ShardStatus) []*workerpb.ShardStatus {
	messages := make([]*workerpb.ShardStatus, len(list))
	for i, s := range list {
		messages[i] = &workerpb.ShardStatus{
			Shard: uint32(s.Shard), Leader: s.Leader, Learner: s.Learner, Serving: s.Serving,
			LeaderReplica: s.LeaderReplica,
			Term:          s.Term, Commit: s.Commit, Applied: s.Applied,
		}
	}
	return messages
}

func decodeStatus(messages []*workerpb.ShardStatus) []outbound.ShardStatus {
	list := make([]outbound.ShardStatus, len(messages))
	for i, m := range messages {
		list[i] = outbound.ShardStatus{
			Shard: shard.ID(m.GetShard()), Leader: m.GetLeader(), Learner: m.GetLearner(), Serving: m.GetServing(),
			LeaderReplica: m.GetLeaderReplica(), Term: m.GetTerm(), Commit: m.GetCommit(), Applied: m.GetApplied(),
		}
	}
	return list
}

func encodeReport(r outbound.NodeReport) *workerpb.ReportRequest {
	m := &workerpb.ReportRequest{
		Node: r.Node.String(), Incarnation: uint64(r.Incarnation), Address: r.Address, Epoch: r.Epoch,
		Shards: encodeStatus(r.Shards), Clock: int64(r.Clock), DiskFree: r.DiskFree,
		Role: r.Role.String(), Version: r.Version, FormatLevel: uint32(r.FormatLevel),
		SamplesAgree: r.Witness.Agree, SamplesDiffer: r.Witness.Differ, Confirmed: int64(r.Confirmed),
		Upkeep: encodeUpkeep(r.Upkeep), MakesBackups: r.MakesBackups,
	}
	for _, moved := range r.Relocations {
		m.Relocations = append(m.Relocations,
			&workerpb.Relocation{Node: moved.Node.String(), Address: moved.Address, Lasting: moved.Lasting})
	}
	for _, g := range r.Settled {
		m.Settled = append(m.Settled,
			&workerpb.SettledGroup{Meta: g.Group.Meta, Shard: uint32(g.Group.Shard), Epoch: g.Epoch})
	}
	for _, c := range r.Corrupt {
		m.Corrupt = append(m.Corrupt,
			&workerpb.CorruptReplica{Meta: c.Group.Meta, Shard: uint32(c.Group.Shard), Epoch: c.Epoch})
	}
	return m
}

func decodeReport(m *workerpb.ReportRequest) (outbound.NodeReport, error) {
	id, err := cluster.NewNodeID(m.GetNode())
	if err != nil {
		return outbound.NodeReport{}, err
	}
	clock, err := metric.NewTimestamp(m.GetClock())
	if err != nil {
		return outbound.NodeReport{}, err
	}
	confirmed, err := metric.NewTimestamp(m.GetConfirmed())
	if err != nil {
		return outbound.NodeReport{}, err
	}
	role, err := cluster.ParseRole(m.GetRole())
	if err != nil {
		return outbound.NodeReport{}, err
	}
	r := outbound.NodeReport{
		Node: id, Incarnation: cluster.Incarnation(m.GetIncarnation()), Address: m.GetAddress(), Epoch: m.GetEpoch(),
		Shards: decodeStatus(m.GetShards()), Clock: clock, DiskFree: m.DiskFree,
		Role: role, Version: m.GetVersion(), FormatLevel: cluster.FormatLevel(m.GetFormatLevel()),
		Witness: outbound.Witness{Agree: m.GetSamplesAgree(), Differ: m.GetSamplesDiffer()}, Confirmed: confirmed,
		Upkeep: decodeUpkeep(m.GetUpkeep()), MakesBackups: m.GetMakesBackups(),
	}
	for _, moved := range m.GetRelocations() {
		id, err := cluster.NewNodeID(moved.GetNode())
		if err != nil {
			return outbound.NodeReport{}, err
		}
		r.Relocations = append(r.Relocations,
			outbound.Relocation{Node: id, Address: moved.GetAddress(), Lasting: moved.GetLasting()})
	}
	for _, g := range m.GetSettled() {
		r.Settled = append(r.Settled, outbound.SettledGroup{
			Group: cluster.RaftGroup{Meta: g.GetMeta(), Shard: shard.ID(g.GetShard())}, Epoch: g.GetEpoch(),
		})
	}
	for _, c := range m.GetCorrupt() {
		r.Corrupt = append(r.Corrupt, outbound.CorruptReplica{
			Group: cluster.RaftGroup{Meta: c.GetMeta(), Shard: shard.ID(c.GetShard())}, Epoch: c.GetEpoch(),
		})
	}
	return r, nil
}

func encodeReply(r outbound.ReportReply) *workerpb.ReportResponse {
	m := &workerpb.ReportResponse{
		State: r.State, Clock: int64(r.Clock), ClockLate: int64(r.ClockLate), Unreached: r.Unreached,
		Retention: int64(r.Retention.At), RetentionYoung: r.Retention.Young,
	}
	for _, id := range r.Silent {
		m.Silent = append(m.Silent, id.String())
	}
	return m
}

func decodeReply(m *workerpb.ReportResponse) (outbound.ReportReply, error) {
	clock, errClock := metric.NewTimestamp(m.GetClock())
	late, errLate := metric.NewTimestamp(m.GetClockLate())
	retention, errRetention := metric.NewTimestamp(m.GetRetention())
	if err := errors.Join(errClock, errLate, errRetention); err != nil {
		return outbound.ReportReply{}, fmt.Errorf("decode reply: %w: %w", errMessage, err)
	}
	r := outbound.ReportReply{
		State: m.GetState(), Clock: clock, ClockLate: late, Unreached: m.GetUnreached(),
		Retention: outbound.RetentionTime{At: retention, Young: m.GetRetentionYoung()},
	}
	for _, text := range m.GetSilent() {
		id, err := cluster.NewNodeID(text)
		if err != nil {
			return outbound.ReportReply{}, fmt.Errorf("decode reply: %w: %w", errMessage, err)
		}
		r.Silent = append(r.Silent, id)
	}
	return r, nil
}

func encodeHeard(reports []outbound.HeardReport) *workerpb.ReportsResponse {
	m := &workerpb.ReportsResponse{Reports: make([]*workerpb.HeardReport, len(reports))}
	for i, r := range reports {
		m.Reports[i] = &workerpb.HeardReport{
			Node: r.Node.String(), AgeNanos: int64(r.Age), Reported: r.Shards != nil, Shards: encodeStatus(r.Shards),
			DiskFree: r.DiskFree, Version: r.Version, FormatLevel: uint32(r.FormatLevel),
			ClockOffsetNanos: (*int64)(r.ClockOffset),
			Upkeep:           encodeUpkeep(r.Upkeep), MakesBackups: r.MakesBackups,
		}
	}
	return m
}

func decodeHeard(m *workerpb.ReportsResponse) ([]outbound.HeardReport, error) {
	reports := make([]outbound.HeardReport, len(m.GetReports()))
	for i, r := range m.GetReports() {
		id, err := cluster.NewNodeID(r.GetNode())
		if err != nil {
			return nil, fmt.Errorf("decode reports: %w: %w", errMessage, err)
		}
		reports[i] = outbound.HeardReport{
			Node: id, Age: time.Duration(r.GetAgeNanos()), DiskFree: r.DiskFree,
			ClockOffset: (*time.Duration)(r.ClockOffsetNanos), //nolint:protogetter // nil where it is not known
			Version:     r.GetVersion(), FormatLevel: cluster.FormatLevel(r.GetFormatLevel()),
			Upkeep: decodeUpkeep(r.GetUpkeep()), MakesBackups: r.GetMakesBackups(),
		}
		if r.GetReported() {
			reports[i].Shards = decodeStatus(r.GetShards())
		}
	}
	return reports, nil
}

func encodeUpkeep(u cluster.Upkeep) *workerpb.Upkeep {
	return &workerpb.Upkeep{
		SealedFiles: int64(u.SealedFiles), SealedBytes: u.SealedBytes, SealBacklogBytes: u.SealBacklogBytes,
		EraseBacklogBytes: u.EraseBacklogBytes, ScrubbedBytes: u.ScrubbedBytes,
	}
}

func decodeUpkeep(m *workerpb.Upkeep) cluster.Upkeep {
	return cluster.Upkeep{
		SealedFiles: int(m.GetSealedFiles()), SealedBytes: m.GetSealedBytes(),
		SealBacklogBytes: m.GetSealBacklogBytes(), EraseBacklogBytes: m.GetEraseBacklogBytes(),
		ScrubbedBytes: m.GetScrubbedBytes(),
	}
}
