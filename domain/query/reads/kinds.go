package reads

import (
	"cmp"
	"errors"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
)

// Partials reads the table of an aggregation.
type Partials struct {
	yields[aggregate.Table]
	aggregate.Query
}

// Extents implements Op. A lead may be of any age, unless values hold for a limited time.
func (o Partials) Extents() []Extent {
	if o.NeedsLead() {
		return []Extent{{Metric: o.Metric(), From: o.LeadsFrom()}}
	}
	return []Extent{{Metric: o.Metric(), From: o.Range().From()}}
}

// Restrict implements Op.
func (o Partials) Restrict(p metric.Part) (Op, error) {
	q, err := o.OfPart(p)
	return Partials{Query: q}, err
}

func (o Partials) chargedTo(m aggregate.MemoryBudget) Op {
	return Partials{Query: o.WithMemoryBudget(m)}
}

// Merge implements Op.
func (o Partials) Merge(results []Result) (Result, error) {
	if len(results) == 1 {
		return results[0], nil
	}
	b := aggregate.NewBuilder(o.Query)
	for _, result := range results {
		if err := b.Merge(o.Typed(result)); err != nil {
			return nil, err
		}
	}
	return b.Table(), nil
}

// Samples reads raw samples.
type Samples struct {
	yields[rawdata.Result]
	rawdata.Query
}

// Extents implements Op.
func (o Samples) Extents() []Extent {
	extents := make([]Extent, len(o.Selectors()))
	for i, s := range o.Selectors() {
		extents[i] = Extent{Metric: s.Metric, Keys: s.Keys, From: s.Range.From()}
	}
	return extents
}

// Restrict implements Op.
func (o Samples) Restrict(p metric.Part) (Op, error) {
	q, err := o.OfPart(p)
	return Samples{Query: q}, err
}

func (o Samples) chargedTo(m aggregate.MemoryBudget) Op { return Samples{Query: o.WithMemoryBudget(m)} }

// Merge implements Op.
func (o Samples) Merge(results []Result) (Result, error) {
	all := o.Typed(results[0])
	for _, result := range results[1:] {
		all.Merge(o.Typed(result))
	}
	return all, nil
}

// PlanPage estimates where a page of samples ends.
type PlanPage struct {
	yields[rawdata.PagePlan]
	rawdata.PageQuery
}

// Extents implements Op.
func (o PlanPage) Extents() []Extent { return []Extent{{Metric: o.Metric, From: o.Range.From()}} }

// Restrict implements Op.
func (o PlanPage) Restrict(p metric.Part) (_ Op, err error) {
	o.Selector, err = o.OfPart(p)
	return o, err
}

// Merge implements Op.
func (o PlanPage) Merge(results []Result) (Result, error) {
	return slices.MinFunc(results, func(a, b Result) int { return cmp.Compare(o.Typed(a).End, o.Typed(b).End) }), nil
}

// Pushdown reads functions of sliding ranges, aggregated over series.
type Pushdown struct {
	yields[rangefunc.Result]
	rangefunc.Query
}

// Extents implements Op.
func (o Pushdown) Extents() []Extent { return Samples{Query: o.Samples()}.Extents() }

// Restrict implements Op.
func (o Pushdown) Restrict(p metric.Part) (Op, error) {
	q, err := o.OfPart(p)
	return Pushdown{Query: q}, err
}

func (o Pushdown) chargedTo(m aggregate.MemoryBudget) Op {
	return Pushdown{Query: o.WithMemoryBudget(m)}
}

// Merge implements Op.
func (o Pushdown) Merge(results []Result) (Result, error) {
	if len(results) == 1 {
		return results[0], nil
	}
	b := rangefunc.NewBuilder(o.Query)
	for _, result := range results {
		b.Merge(o.Typed(result))
	}
	return b.Result(), nil
}

// Latest reads the newest finite sample of a metric's matching series.
type Latest struct {
	yields[Newest]
	Metric   metric.Metric
	Matchers metric.Matchers
	// WithoutSlot says that the read has not waited for a slot of its node, because it is usually brief.
	WithoutSlot bool
}

// ErrNeedsSlot means that a read without a slot has turned out to be long. It is then repeated in a slot.
var ErrNeedsSlot = errors.New("the read needs a slot")

// Newest is the result of Latest.
type Newest struct {
	Sample metric.Sample
	Found  bool
}

// Or returns the newer of two results.
func (n Newest) Or(other Newest) Newest {
	if other.Found && (!n.Found || other.Sample.NewerThan(n.Sample)) {
		return other
	}
	return n
}

// Extents implements Op.
func (o Latest) Extents() []Extent { return []Extent{{Metric: o.Metric, From: metric.TimestampMin}} }

// Restrict implements Op.
func (o Latest) Restrict(p metric.Part) (_ Op, err error) {
	o.Matchers, err = p.Select(o.Metric, o.Matchers)
	return o, err
}

// Merge implements Op.
func (o Latest) Merge(results []Result) (Result, error) {
	var newest Newest
	for _, result := range results {
		newest = newest.Or(o.Typed(result))
	}
	return newest, nil
}

// List reads the items of a listing: ascending, and one more than its limit if there are more.
type List struct {
	yields[[]string]
	metric.Listing
}

// Extents implements Op. Which series are active depends on no older sample.
func (o List) Extents() []Extent {
	from, _ := o.Times()
	if o.Active() {
		from = metric.TimestampMax
	}
	return []Extent{{Metric: o.Metric(), From: from}}
}

// Restrict implements Op. Rankings count all series nevertheless.
func (o List) Restrict(p metric.Part) (Op, error) {
	l, err := o.Within(p, o.Metric())
	return List{Listing: l}, err
}

// Merge implements Op.
func (o List) Merge(results []Result) (Result, error) {
	lists := make([][]string, len(results))
	for i, result := range results {
		lists[i] = o.Typed(result)
	}
	return o.Listing.Merge(lists), nil
}
