package intake

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	microsPerMilli = 1000
	// slotsPerReadMax bounds the keys in a query.
	slotsPerReadMax = 10_000
	// slotReadTimeout is the deadline for all reads of a write.
	slotReadTimeout = 10 * time.Second
)

// Deltas is a recorder for the writes that depend on stored deltas: corrections (deltacorrection.go), and deltas in a
// cluster whose shards cannot add them up yet (deltasum.go).
type Deltas struct {
	inbound.Recorder
	Queries  inbound.Queries
	Features outbound.Features
	// Add returns the values of the sum of two deltas of a millisecond, or false if there is none.
	Add func(millisecond int64, a, b []float64) ([]float64, bool)
}

// Record implements inbound.Recorder.
func (d Deltas) Record(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	if req.KeepTies && !req.Special {
		if err := d.checkCorrection(ctx, req.Observations); err != nil {
			return inbound.RecordReply{}, err
		}
	}
	if req.Special && req.Rejections != nil && !d.Features.Enabled(cluster.DeltaIDs) &&
		slices.ContainsFunc(req.Observations, endsDelta) {
		return d.recordSums(ctx, req)
	}
	return d.Recorder.Record(ctx, req)
}

// slot is a millisecond of a delta series.
type slot struct {
	name  metric.Metric
	key   string
	start metric.Timestamp
}

func slotOf(series metric.Series, at metric.Timestamp) slot {
	return slot{series.Name(), series.Key(), metric.Timestamp(at.UnixMilli() * microsPerMilli)}
}

// slotSample is a stored sample other than a stale marker.
type slotSample struct {
	offset int // in microseconds
	value  float64
}

// readSlots returns the samples of distinct slots.
func (d Deltas) readSlots(ctx context.Context, slots []slot) (map[slot][]slotSample, error) {
	ctx, cancel := context.WithTimeout(ctx, slotReadTimeout)
	defer cancel()
	stored := map[slot][]slotSample{}
	byTime := slices.SortedFunc(slices.Values(slots), func(a, b slot) int { return cmp.Compare(a.start, b.start) })
	for some := range slices.Chunk(byTime, slotsPerReadMax) {
		if err := d.readInto(ctx, stored, some); err != nil {
			return nil, err
		}
	}
	return stored, nil
}

// readInto reads slots that are sorted by time. It halves a read that is too large.
func (d Deltas) readInto(ctx context.Context, stored map[slot][]slotSample, slots []slot) error {
	var found rawdata.Result
	var release func()
	query, err := slotQuery(slots)
	if err == nil {
		found, release, err = d.Queries.Samples(ctx, inbound.SamplesRequest{Query: query})
	}
	if err != nil {
		half := len(slots) / 2
		if half == 0 || fault.KindOf(err) != fault.Unprocessable {
			return err
		}
		if err := d.readInto(ctx, stored, slots[:half]); err != nil {
			return err
		}
		return d.readInto(ctx, stored, slots[half:])
	}
	defer release()
	columns := map[string][]rawdata.Column{}
	for _, series := range slices.Concat(found...) {
		columns[series.Series.Key()] = series.Columns
	}
	for _, s := range slots {
		start := int64(s.start)
		for _, c := range columns[s.key] {
			for i := c.From(0, start); i < c.Len() && c.At(i) < start+microsPerMilli; i++ {
				if value := c.Values()[i]; !metric.IsStale(value) {
					stored[s] = append(stored[s], slotSample{int(c.At(i) - start), value})
				}
			}
		}
	}
	return nil
}

func slotQuery(slots []slot) (rawdata.Query, error) {
	end := min(slots[len(slots)-1].start+microsPerMilli-1, metric.TimestampMax)
	span, err := aggregate.NewTimeRange(&slots[0].start, &end)
	if err != nil {
		return rawdata.Query{}, err
	}
	keys := map[metric.Metric][]string{}
	for _, s := range slots {
		keys[s.name] = append(keys[s.name], s.key)
	}
	selectors := make([]rawdata.Selector, 0, len(keys))
	for name, some := range keys {
		slices.Sort(some)
		selectors = append(selectors, rawdata.Selector{Metric: name, Range: span, Keys: slices.Compact(some)})
	}
	return rawdata.NewQuery(selectors...)
}
