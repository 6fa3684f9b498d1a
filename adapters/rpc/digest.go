package rpc

import (
	"github.com/raftmetrics/raftmetrics/adapters/rpc/workerpb"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

func encodeDigest(d outbound.ReplicaDigest) *workerpb.DigestResponse {
	m := &workerpb.DigestResponse{Index: d.Index, Digest: d.Digest, DaysOmitted: d.DaysOmitted}
	for _, day := range d.Days {
		m.Days = append(m.Days, &workerpb.DayDigest{Day: int64(day.Day), Sum: day.Sum})
	}
	return m
}

func decodeDigest(m *workerpb.DigestResponse) outbound.ReplicaDigest {
	d := outbound.ReplicaDigest{Index: m.GetIndex(), Digest: m.GetDigest(), DaysOmitted: m.GetDaysOmitted()}
	for _, day := range m.GetDays() {
		d.Days = append(d.Days, outbound.DayDigest{Day: archive.Day(day.GetDay()), Sum: day.GetSum()})
	}
	return d
}
