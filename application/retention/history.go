package retention

import (
	"context"
	"encoding/json"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// The config object that holds an expiryRecord.
const (
	historyKind = "retention"
	historyName = "expired"
)

// expiryRecord bounds what the policies before that of an epoch have expired. It is void for any other policy, such as
// one that an earlier release or a restore has set.
type expiryRecord struct {
	ClusterID string           `json:"cluster_id"`
	Epoch     uint64           `json:"epoch"`
	Before    metric.Timestamp `json:"before"`
}

// History is a PolicyStore that remembers how far the replaced policies have expired samples.
type History struct {
	PolicyStore
	Documents outbound.Documents
	View      outbound.ClusterView
	Clock     outbound.Clock // shows the cluster's time
}

// ExpiredBefore returns a time from which on no policy before that of state has expired a sample. It is TimestampMax
// if they are unknown.
func (h History) ExpiredBefore(state *cluster.State) metric.Timestamp {
	if state.HasFirstRetention() {
		return metric.TimestampMin
	}
	var r expiryRecord
	d, err := h.Documents.Get(historyKind, historyName)
	if err != nil || json.Unmarshal(d.Content, &r) != nil ||
		r.ClusterID != state.Blueprint().ClusterID || r.Epoch != state.Retention().Epoch {
		return metric.TimestampMax
	}
	return r.Before
}

// ReplacePolicy implements PolicyStore.
func (h History) ReplacePolicy(ctx context.Context, policy metric.RetentionPolicy) error {
	old := h.View.State()
	if err := h.PolicyStore.ReplacePolicy(ctx, policy); err != nil {
		return err
	}
	state := h.View.State()
	if h.ExpiredBefore(state) != metric.TimestampMax {
		return nil
	}
	now := metric.Timestamp(h.Clock.Now().UnixMicro())
	r := expiryRecord{ClusterID: state.Blueprint().ClusterID, Epoch: state.Retention().Epoch, Before: now}
	if old != nil && r.Epoch == old.Epoch()+1 { // so no other policy came between
		r.Before = min(now, max(h.ExpiredBefore(old), old.Retention().Cutoffs(now).Newest()))
	}
	content, err := json.Marshal(r)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, refreshMax)
	defer cancel()
	// The policy is in force either way. Without the record, backfills keep more results, and say so.
	_, _ = h.Documents.Put(ctx,
		outbound.Document{Kind: historyKind, Name: historyName, Revision: outbound.AnyRevision, Content: content})
	return nil
}
