package ingest_test

import (
	"context"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// logged records req at a format level, and returns the write that reaches the log.
func logged(t *testing.T, level cluster.FormatLevel, req inbound.RecordRequest) (c outbound.Columns, err error) {
	t.Helper()
	n := newNode(t, 1)
	n.onPropose(func(_ context.Context, _ shard.ID, data []byte, _ bool) error {
		h, body, err := command.DecodeHeader(data)
		if h.Kind == command.Write {
			_, c, err = new(command.Decoder).Write(h, body)
		}
		return err
	})
	options := n.options()
	options.Features = level
	_, err = ingest.New(options).Record(t.Context(), req)
	return c, err
}

func TestOnlyTiesNeedTheNewFormat(t *testing.T) {
	t.Parallel()
	series := observations(t, 1)[0].Series()
	// replace writes the values 0, 1, ... at these times.
	replace := func(level cluster.FormatLevel, times ...metric.Timestamp) (outbound.Columns, error) {
		req := inbound.RecordRequest{Rule: write.Correct.Replacing()}
		for i, at := range times {
			o, _ := metric.NewObservationAt(series, at, float64(i))
			req.Observations = append(req.Observations, o)
		}
		return logged(t, level, req)
	}
	got, err := replace(5, 7, 3, 7)
	if err != nil || got.Rule != write.KeepTies || !slices.Equal(got.Values, []float64{1, 0, 2}) {
		t.Errorf("level 5: %+v, %v, want the ties adjacent and in order", got, err)
	}
	if got, err := replace(4, 7, 3); err != nil || got.Rule != write.Overwrite {
		t.Errorf("level 4 without ties: %+v, %v, want a plain replacement", got, err)
	}
	if got, err := replace(4, 7, 3, 7); fault.KindOf(err) != fault.Conflict || got.Values != nil {
		t.Errorf("level 4 with ties: %+v, %v, want a rejection", got, err)
	}
}

// TestLoggedRule also shows that RecordRequest.Special has no influence on it.
func TestLoggedRule(t *testing.T) {
	t.Parallel()
	series := observations(t, 1)[0].Series()
	f := func(level cluster.FormatLevel, rule write.Rule, value float64, want write.Rule) {
		t.Helper()
		o, _ := metric.NewRawObservationAt(series, 2, value)
		for _, special := range []bool{false, true} {
			req := inbound.RecordRequest{Observations: []metric.Observation{o}, Rule: rule, Special: special}
			if got, err := logged(t, level, req); err != nil || got.Rule != want {
				t.Errorf(
					"%+v of %v at level %d is logged as %+v, %v, want %+v",
					rule,
					value,
					level,
					got.Rule,
					err,
					want,
				)
			}
		}
	}
	scrape := write.Scrape(target.Slot{From: 1, At: 2, Until: 3})
	f(6, write.Append, 1, write.Append)
	f(6, write.Overwrite, metric.StaleMarker, write.Overwrite)
	f(6, write.KeepValues, metric.StaleMarker, write.KeepValues)
	f(6, write.KeepValues, 1, write.Overwrite)
	f(3, write.KeepValues, metric.StaleMarker, write.Overwrite)
	f(6, scrape, metric.StaleMarker, scrape)
	f(6, scrape, 1, scrape.WithoutKeepValues())
	f(3, scrape, metric.StaleMarker, scrape.WithoutKeepValues())
	f(6, write.Correct, 1, write.Merge(merge.Replace))
}

func TestRulesThatExcludeAKey(t *testing.T) {
	t.Parallel()
	req := inbound.RecordRequest{
		Observations: observations(t, 1), Rule: write.KeepValues, Idempotency: &inbound.Idempotency{Key: "k"},
	}
	if got, err := logged(t, 6, req); fault.KindOf(err) != fault.Invalid || got.Values != nil {
		t.Errorf("%+v, %v, want a rejection", got, err)
	}
}
