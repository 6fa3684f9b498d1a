package backfill_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/tests/support/samplestore"
)

func recording(file, name, input string) rule.Group {
	return rule.Group{
		File:     file,
		Name:     name,
		Interval: time.Minute,
		Rules:    []rule.Rule{{Record: name, Expression: input}},
	}
}

func TestRulesFollowThoseThatTheyRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, recording("f", "any", "*"), recording("f", "day", "hour"), recording("f", "hour", "minute"))
		r.config.Registry.Set("files", []rule.Group{
			recording("g", "year", "month"), recording("g", "month", "day"),
			recording("h", "minute", "raw"), recording("h", "unrelated", "raw"),
		})
		r.noForeign()
		var got []string
		note := func(
			_ context.Context, _ *rule.Group, of *rule.Rule, _, _ time.Time, _ func(rule.SeriesResult) error,
		) error {
			got = append(got, of.Record)
			return nil
		}
		r.expectRange(anything, anything).DoAndReturn(note).AnyTimes()
		_, err := r.backfill(request(time.Now().Add(-time.Hour), time.Now()))
		if want := []string{"minute", "hour", "day", "month", "year", "any"}; err != nil || !slices.Equal(got, want) {
			t.Errorf("backfilled %v (%v), want %v", got, err, want)
		}
	})
}

func TestRelatedRuleReplacesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		related, start := oneRule()
		related.File = "other"
		start = related.Slot(start)
		r := newRig(t, recording("f", "b", "a"))
		r.config.Registry.Set("files", []rule.Group{related})
		second := start.Add(time.Minute)
		stored := rawdata.Series{
			Series: r.output(), Columns: []rawdata.Column{rawdata.NewColumn([]int64{second.UnixMicro()}, []float64{7})},
		}
		r.queries.Scan(anything).Return(&samplestore.Pages{})
		r.queries.Scan(anything).Return(&samplestore.Pages{stored})
		r.noForeign()
		r.expectRange(anything, anything).DoAndReturn(r.resultAt(start, second, start.Add(2*time.Minute)))
		r.expectRange(anything, anything)
		writes := r.logWrites(start)
		_, err := r.backfill(request(start, start.Add(2*time.Minute)))
		if want := []string{"0=1", "2=1"}; err != nil || !slices.Equal(*writes, want) {
			t.Errorf("wrote %v (%v), want %v", *writes, err, want)
		}
	})
}
