package meta

import (
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// retentionRecord is the encoded retention policy in the cluster state and in commands.
type retentionRecord struct {
	// the epoch of the state in which it was set; not in commands
	Epoch        uint64                `json:"epoch,omitempty"`
	DefaultHours int64                 `json:"default_hours,omitempty"` // 0: forever
	Rules        []retentionRuleRecord `json:"rules,omitempty"`
	SizeBytes    int64                 `json:"size_bytes,omitempty"`
	Trimmed      metric.Trimmed        `json:"trimmed,omitzero"`
	Confirmed    metric.Timestamp      `json:"confirmed,omitempty"`
}

type retentionRuleRecord struct {
	Metric string `json:"metric"`
	Hours  int64  `json:"hours,omitempty"`
}

func retentionToRecord(p metric.RetentionPolicy) *retentionRecord {
	r := &retentionRecord{
		Epoch: p.Epoch, DefaultHours: int64(p.Default / time.Hour), SizeBytes: int64(p.Size), Trimmed: p.Trimmed,
		Confirmed: p.Confirmed,
	}
	for _, rule := range p.Rules {
		r.Rules = append(r.Rules, retentionRuleRecord{Metric: rule.Pattern, Hours: int64(rule.Keep / time.Hour)})
	}
	return r
}

// policy returns the decoded policy. A nil record is a policy that keeps everything.
func (r *retentionRecord) policy() (metric.RetentionPolicy, error) {
	var p metric.RetentionPolicy
	if r == nil {
		return p, nil
	}
	keep, err := hours(r.DefaultHours)
	if err != nil {
		return p, err
	}
	p = metric.RetentionPolicy{
		Epoch: r.Epoch, Default: keep, Size: bytesize.Size(r.SizeBytes), Trimmed: r.Trimmed, Confirmed: r.Confirmed,
	}
	for _, rule := range r.Rules {
		if keep, err = hours(rule.Hours); err != nil {
			return p, err
		}
		p.Rules = append(p.Rules, metric.RetentionRule{Pattern: rule.Metric, Keep: keep})
	}
	return p, p.Check("retention")
}

func hours(n int64) (time.Duration, error) {
	if n == 0 {
		return 0, nil
	}
	return metric.ParseRetention("retention", fmt.Sprintf("%dh", n))
}
