package archive

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"io"
	"math"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// compare returns how a version of the store relates to the cluster's day. There is no effect if both have the same
// samples. Once the operator has chosen a side they are not read, so that no day is too large for a request.
func (p *adoption) compare(ctx context.Context, v archive.Version) (day inbound.AffectedDay, err error) {
	day.Day = v.Day
	day.StoreSamples, err = p.countStored(ctx, p.own.URL, v)
	if err != nil && !isDamage(err) {
		return day, err
	}
	// The only version of a day is taken over even if it is damaged: the operator repairs it or gives it up.
	if lacks, err := p.lacks(ctx, v); err != nil || lacks {
		day.Effect = inbound.DayTakenOver
		return day, err
	}
	if err != nil {
		return unreadable(day, err)
	}
	day.Effect = inbound.DayDiffers
	if p.command.Keep != "" {
		return day, nil
	}
	own := digest{seed: maphash.MakeSeed()}
	stored := own
	if !v.IsEmpty() {
		if err := p.Files.ReadDay(ctx, p.own.URL, v, p.takeover.Hidden(), stored.add); err != nil {
			return unreadable(day, err)
		}
	}
	if err := p.readOwn(ctx, v.Day, &own); err != nil {
		return day, err
	}
	if own.samples == stored.samples && own.sum == stored.sum {
		day.Effect = ""
	}
	day.ClusterSamples, day.StoreSamples = &own.samples, &stored.samples
	return day, nil
}

// unreadable turns the error of a damaged version into its effect.
func unreadable(day inbound.AffectedDay, err error) (inbound.AffectedDay, error) {
	if !isDamage(err) {
		return day, err
	}
	day.Effect = inbound.DayUnreadable
	return day, nil
}

// lacks reports whether the cluster knows nothing about a version's day. One that it has written as empty may have been
// deleted, unless the writer has filled it after the state that this cluster reads.
func (p *adoption) lacks(ctx context.Context, v archive.Version) (bool, error) {
	_, known := p.own.Version(v.Day)
	filledLater := !known && p.own.Role == archive.Reader &&
		slices.Compare(orderOf(v.Attempt), []uint64{p.own.Generation, cmp.Or(p.own.RestoredStep, p.own.Step)}) > 0
	switch {
	case v.Day < p.own.Dropped:
		return filledLater || slices.Contains(p.own.Damaged, v.Day), nil
	case v.Day < p.own.Written && !filledLater:
		return false, nil
	}
	first, err := p.Shards.First(ctx, v.Day, v.Day+1)
	return first > v.Day, err
}

// readOwn adds the samples that the cluster's queries see of a day.
func (p *adoption) readOwn(ctx context.Context, day archive.Day, d *digest) error {
	if day < p.own.Dropped {
		if v, found := p.own.Version(day); found {
			return p.Files.ReadDay(ctx, p.own.URL, v, p.own.View().Hidden, d.add)
		}
		return nil
	}
	for source := p.Shards.Read(day); ; {
		series, err := source.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		key := series.Series.KeyHash()
		for _, column := range series.Columns {
			for i, value := range column.Values() {
				d.addOne(key, column.At(i), value)
			}
		}
	}
}

// digest identifies a set of samples, whatever their order.
type digest struct {
	seed    maphash.Seed
	samples int64
	sum     uint64
	ids     metric.EventIDReader
}

func (d *digest) addOne(key uint64, at int64, value float64) {
	if id, isSample := d.ids.Read(value); isSample {
		d.samples++
		d.sum += maphash.Comparable(d.seed,
			[4]uint64{key, uint64(at), math.Float64bits(value), maphash.String(d.seed, id.Packed())})
	}
}

// add is an outbound.SampleVisitor.
func (d *digest) add(series metric.Series, times []int64, values []float64) error {
	key := series.KeyHash()
	for i, at := range times {
		d.addOne(key, at, values[i])
	}
	return nil
}
