package intake

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
)

// checkCorrection rejects a replacement that would be stored next to the deltas that it means, because it lacks their
// tag, or has an event's own time rather than the millisecond at which OTLP stores it.
func (d Deltas) checkCorrection(ctx context.Context, observations []metric.Observation) error {
	suspects := map[rawdata.Slot][]metric.Observation{}
	twins := map[string]metric.Series{}
	for _, o := range observations {
		twin, known := twins[o.Series().Key()]
		if !known {
			var err error
			if twin, err = asDeltaSeries(o.Series()); err != nil {
				continue // no such series can be stored
			}
			twins[o.Series().Key()] = twin
		}
		at := o.At(0).Timestamp()
		s := rawdata.SlotOf(twin, at.MillisecondStart())
		if o.Timed() && (at != s.From || !o.Series().Tags().IsDelta()) {
			suspects[s] = append(suspects[s], o)
		}
	}
	stored, err := d.readSlots(ctx, slices.Collect(maps.Keys(suspects)))
	if err != nil {
		return err
	}
	for s, records := range stored {
		for _, o := range suspects[s] {
			at := o.At(0).Timestamp()
			exact := slices.ContainsFunc(records, func(r rawdata.Record) bool {
				return r.At == at && r.HasNumber && metric.IsFinite(r.Number)
			})
			switch {
			case exact && !o.Series().Tags().IsDelta():
				return errMissedDelta(s.Key, at)
			case !exact && records[0].At == s.From && (records[0].HasNumber || records[0].IsHistogram()):
				return errMissedDelta(s.Key, s.From)
			}
		}
	}
	return nil
}

func errMissedDelta(key string, at metric.Timestamp) error {
	return fault.Newf(fault.Unprocessable, "delta_not_replaced",
		"nothing was replaced: to correct the deltas of %.300s, give the tag __temporality__=delta and the "+
			"timestamp %s, and include all deltas of that timestamp that shall stay",
		key, time.UnixMicro(int64(at)).UTC().Format(time.RFC3339Nano))
}

// asDeltaSeries returns the delta series that has the same labels in PromQL.
func asDeltaSeries(s metric.Series) (metric.Series, error) {
	if s.Tags().IsDelta() {
		return s, nil
	}
	tag := metric.Tag{Key: metric.TemporalityTag, Value: metric.TemporalityDelta}
	tags, err := metric.NewTags(append(s.Tags().All(), tag))
	if err != nil {
		return s, err
	}
	return metric.NewSeries(s.Name(), tags)
}
