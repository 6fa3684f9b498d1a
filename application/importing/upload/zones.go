package upload

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// zoneValuesMin is the number of distinct values from which equal samples in another zone are no chance.
const zoneValuesMin = 3

// checkZones stops if the first rows, whose times are taken as UTC, are stored in a zone that a warning offers.
func (u *upload) checkZones(ctx context.Context, p *part) error {
	if len(u.identity.OfferedZones) == 0 {
		return nil
	}
	var first pendingRows
	if _, err := eachWinner(p.sorter, func(r row) error {
		if first.count < guardRowsMax && r.Mode != merge.Append && r.ID.IsZero() {
			first.add(r)
		}
		return nil
	}); err != nil {
		return err
	}
	inUTC, err := u.overlapIn(ctx, time.UTC, first)
	if err != nil {
		return err
	}
	most, found := inUTC.equal, ""
	for _, name := range slices.Sorted(maps.Keys(u.identity.OfferedZones)) {
		o, err := u.overlapIn(ctx, u.identity.OfferedZones[name], first)
		if err != nil {
			return err
		}
		isPreferred := o.equal > most || (o.equal == most && found != "") // Places follow offsets in this order.
		if isPreferred && o.equal > o.different && len(o.values) >= zoneValuesMin {
			most, found = o.equal, name
		}
	}
	if found == "" {
		return nil
	}
	return &guess.DoubtError{Doubt: guess.Doubt{
		Problem: fault.New(fault.Invalid, "invalid_file",
			"nothing was stored: rows would count twice, because the server has them with local times in "+found),
		Choices: []guess.Choice{
			guess.NewChoice("if they are the same rows", "time-zone", found),
			guess.NewChoice("only if they are other rows, in UTC", "time-zone", "UTC"),
		},
	}}
}

// overlap counts the stored samples that have the series and time of a row.
type overlap struct {
	equal, different int
	values           map[float64]bool // of the equal ones
}

// overlapIn compares the stored samples with rows whose times are read in a zone.
func (u *upload) overlapIn(ctx context.Context, zone *time.Location, rows pendingRows) (overlap, error) {
	o := overlap{values: map[float64]bool{}}
	for name, ofMetric := range rows.byMetric {
		times, values := metric.NoTime, map[slot][]float64{}
		for _, r := range ofMetric {
			t := r.At.Time().UTC()
			at := time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), zone).
				UnixMicro()
			key := slot{key: r.Series.Key(), at: metric.Timestamp(at)}
			times, values[key] = times.Hull(metric.Instant(at)), append(values[key], r.Value)
		}
		if err := eachStored(ctx, u.target, name, times, func(stored row) {
			switch own := values[slot{key: stored.Series.Key(), at: stored.At}]; {
			case slices.Contains(own, stored.Value):
				o.equal++
				o.values[stored.Value] = true
			case len(own) > 0:
				o.different++
			}
		}); err != nil {
			return o, err
		}
	}
	return o, nil
}
