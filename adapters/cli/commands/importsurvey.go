package commands

import (
	"context"
	"fmt"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

const (
	// seriesCountedMax bounds the series that a survey counts.
	seriesCountedMax = 1_000_000
	// namedMax bounds the metrics or tags that a summary lists.
	namedMax = 5
)

// survey summarizes an input.
type survey struct {
	samples     int
	first, last metric.Timestamp
	series      map[uint64]bool            // by hash
	metrics     map[string]map[string]bool // their tag keys
	tags        map[string]bool
	notes       samplefile.Notes
	cutoffs     metric.Cutoffs // older samples can't be stored
	expired     int            // number of such samples
}

// isExpired reports whether a row is outside the retention.
func (s *survey) isExpired(r merge.InputRow) bool {
	return (len(s.cutoffs.Rules) > 0 || r.At < s.cutoffs.Default) && r.At < s.cutoffs.Of(r.Series.Name())
}

// cutoffs returns the retention cut-offs. If they cannot be fetched, no sample counts as expired.
func (s *session) cutoffs(ctx context.Context) metric.Cutoffs {
	var policy metric.RetentionPolicy
	response, err := fetchJSON[retentionResponse](ctx, s, client.Request{Path: "/cluster/retention"})
	now, errNow := s.now(ctx)
	if err == nil && errNow == nil {
		rules := []string{response.Default}
		for _, rule := range response.Rules {
			rules = append(rules, rule.Metric+"="+rule.Keep)
		}
		if read, err := metric.ParseRetentionPolicy("retention", strings.Join(rules, ",")); err == nil {
			policy = read
		}
		if before, err := metric.ParseTimestamp("size_cutoff", response.SizeCutoff); err == nil {
			policy.Trimmed = metric.Trimmed{Before: before, SparesForever: true}
		}
	}
	return policy.Cutoffs(metric.Timestamp(now.UnixMicro()))
}

func newSurvey(cutoffs metric.Cutoffs) survey {
	return survey{
		cutoffs: cutoffs, first: metric.TimestampMax, last: metric.TimestampMin,
		series: map[uint64]bool{}, metrics: map[string]map[string]bool{}, tags: map[string]bool{},
	}
}

func (s *survey) surveyRow(r merge.InputRow) {
	s.addSeries(r.Series)
	s.samples++
	if s.isExpired(r) {
		s.expired++
	}
	if r.At != merge.Untimed {
		s.addTime(r.At)
	}
}

// surveyRun returns the whole milliseconds of a record that are inside the retention.
func (s *survey) surveyRun(r rawdata.Run) rawdata.Run {
	s.addSeries(r.Series)
	s.samples += r.Samples()
	for i, at := range r.Times {
		s.addTime(metric.Timestamp(rawdata.RecordTime(at, r.Values[i])))
	}
	expired, kept := r.Cut((s.cutoffs.Of(r.Series.Name()) + metric.Millisecond - 1).MillisecondStart())
	s.expired += expired.Samples()
	return kept
}

func (s *survey) addTime(at metric.Timestamp) {
	s.first = min(s.first, at)
	s.last = max(s.last, at)
}

func (s *survey) addSeries(series metric.Series) {
	if s.series[series.KeyHash()] || len(s.series) >= seriesCountedMax {
		return
	}
	s.series[series.KeyHash()] = true
	name := series.Name().String()
	if s.metrics[name] == nil {
		s.metrics[name] = map[string]bool{}
	}
	for _, tag := range series.Tags().All() {
		s.metrics[name][tag.Key] = true
		s.tags[tag.Key] = true
	}
}

func (s *survey) seriesCount() string {
	if len(s.series) >= seriesCountedMax {
		return fmt.Sprintf("over %d series", len(s.series))
	}
	return fmt.Sprintf("%d series", len(s.series))
}

// abbreviate lists the first namedMax names.
func abbreviate(names []string) string {
	if len(names) > namedMax {
		return strings.Join(names[:namedMax], ", ") + fmt.Sprintf(" and %d more", len(names)-namedMax)
	}
	return strings.Join(names, ", ")
}
