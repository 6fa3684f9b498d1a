package ingest_test

import (
	"context"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/application/ingest"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/shard"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// onlyTies is a format level without its other features.
type onlyTies cluster.FormatLevel

func (l onlyTies) Enabled(f cluster.Feature) bool {
	return f == cluster.KeepTies && cluster.FormatLevel(l).Enabled(f)
}

func TestOnlyTiesNeedTheNewFormat(t *testing.T) {
	t.Parallel()
	series := observations(t, 1)[0].Series()
	// replace writes the values 0, 1, ... at these times.
	replace := func(level cluster.FormatLevel, times ...metric.Timestamp) (logged outbound.Columns, err error) {
		n := newNode(t, 1)
		n.onPropose(func(_ context.Context, _ shard.ID, data []byte, _ bool) error {
			h, body, err := command.DecodeHeader(data)
			if h.Kind == command.Write {
				_, logged, err = new(command.Decoder).Write(h, body)
			}
			return err
		})
		options := n.options()
		options.Features = onlyTies(level)
		req := inbound.RecordRequest{Replace: true, KeepTies: true}
		for i, at := range times {
			o, _ := metric.NewObservationAt(series, at, float64(i))
			req.Observations = append(req.Observations, o)
		}
		_, err = ingest.New(options).Record(t.Context(), req)
		return logged, err
	}
	if got, err := replace(5, 7, 3, 7); err != nil || !got.KeepTies || !slices.Equal(got.Values, []float64{1, 0, 2}) {
		t.Errorf("level 5: %+v, %v, want the ties adjacent and in order", got, err)
	}
	if got, err := replace(4, 7, 3); err != nil || got.KeepTies || !got.Replace {
		t.Errorf("level 4 without ties: %+v, %v, want a plain replacement", got, err)
	}
	if got, err := replace(4, 7, 3, 7); fault.KindOf(err) != fault.Conflict || got.Values != nil {
		t.Errorf("level 4 with ties: %+v, %v, want a rejection", got, err)
	}
}
