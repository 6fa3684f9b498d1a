// Package aggregate computes aggregations over the samples of a time range, by window and by group.
//
// Several nodes compute a result together. A Partial is the mergeable aggregate of some samples: count, sum, minimum,
// maximum, and more on demand. A Table has one Partial for each group and window.
//
//  1. The gateway passes a Request to Compute, which reads the table of a Query from Tables.
//  2. Each node folds the samples that the query selects into a Builder (see Fold) and returns its Table.
//  3. The gateway merges the tables (Builder.Merge). Some requests need more rounds of steps 1 to 3.
//  4. Compute returns the Result. Result.Read iterates over its values.
//
// The package does no I/O. aggregation.go lists the steps to add an aggregation, and DESIGN.md explains the algorithms.
package aggregate

import (
	"math"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// ErrOverflow is returned for a result outside the range of float64. Sums may leave the range and return to it, in any
// order, except for partial sums that storage computed itself and returned as infinite.
var ErrOverflow = fault.New(fault.Unprocessable, "overflow",
	"a result exceeds the range of a 64-bit float; narrow the range or request fewer aggregations")

// Partial is the mergeable result of an aggregation over some samples. The zero Partial is the result of no
// samples. The sum is kept as an unevaluated pair hi+lo (Neumaier's improved Kahan–Babuška
// summation, ZAMM 54, 1974, with Dekker's TwoSum), so any split and order of merging stays within
// 1e-15·Σ|v| of the true sum and is exact while the sums are integers below 2^53.
// A Partial is not safe for concurrent change.
type Partial struct { //nolint:recvcheck // small value: read by copy, changed in place by Add and Merge
	count  uint64  // with scaledFlag: hi and lo are the sum times scale, because it left float64's range
	hi, lo float64 // without scaledFlag a hi that is not finite means that the sum is lost
	min    float64
	max    float64
	more   *extra // details for richer queries; nil for plain ones
}

const (
	scaledFlag = 1 << 63
	scale      = 0x1p-64
)

// scaled returns v times scale, rounded as twoSum requires.
func scaled(v float64) float64 { return float64(v * scale) }

// Parts are the plain numbers of a Partial, for adapters that store or send one. Sum is infinite if the sum is
// outside float64's range. Compensation is then the sum times 2^-64, or 0 if that is unknown.
type Parts struct {
	Count        uint64
	Sum          float64
	Compensation float64
	Min          float64
	Max          float64
}

// RestorePartial rebuilds a Partial from its parts. It rejects impossible parts: an empty one with numbers, min above
// max, or NaN in min or max. A sum that is not finite means overflow.
func RestorePartial(p Parts) (Partial, error) {
	if p.Count == 0 {
		if p != (Parts{}) {
			return Partial{}, errParts
		}
		return Partial{}, nil
	}
	if !(p.Min <= p.Max) || math.IsInf(p.Min, 0) || math.IsInf(p.Max, 0) || p.Count >= scaledFlag {
		return Partial{}, errParts
	}
	restored := Partial{count: p.Count, hi: p.Sum, lo: p.Compensation, min: p.Min, max: p.Max}
	if math.IsInf(p.Sum, 0) && p.Compensation != 0 && isFinite(p.Compensation) {
		restored.count |= scaledFlag
		restored.hi, restored.lo = p.Compensation, 0
	}
	return restored, nil
}

var errParts = fault.New(fault.Corrupt, "invalid_partial", "a partial's numbers contradict each other")

// Parts returns the plain numbers.
func (p Partial) Parts() Parts {
	parts := Parts{Count: p.Count(), Sum: p.hi, Compensation: p.lo, Min: p.min, Max: p.max}
	if p.count&scaledFlag == 0 {
		return parts
	}
	parts.Sum, parts.Compensation = float64(p.hi/scale), p.lo/scale
	if !isFinite(parts.Sum) {
		parts.Compensation = p.hi + p.lo
	}
	return parts
}

// Add adds a sample's value. It ignores values that are not finite.
func (p *Partial) Add(v float64) {
	sum, err := twoSum(p.hi, v)
	lo := p.lo + err
	if int64(p.count) <= 0 || lo != lo { // no sample yet, a scaled sum, or NaN from an overflow
		p.addSlow(v)
		return
	}
	p.count++
	p.min = min(p.min, v)
	p.max = max(p.max, v)
	p.hi, p.lo = sum, lo
}

// addSlow is the slow path of Add.
func (p *Partial) addSlow(v float64) {
	if !isFinite(v) {
		return
	}
	if p.count == 0 {
		*p = Partial{count: 1, hi: v, min: v, max: v, more: p.more}
		return
	}
	p.count++
	p.min = min(p.min, v)
	p.max = max(p.max, v)
	if p.count&scaledFlag == 0 {
		p.widen(v, 0)
		return
	}
	p.addScaled(scaled(v), 0)
}

// widen adds hi+lo to a sum that would overflow, and switches to the scaled representation. Values that scaling rounds
// are too small to matter in such sums.
func (p *Partial) widen(hi, lo float64) {
	if !isFinite(p.hi) || !isFinite(hi) {
		p.markSumLost()
		return
	}
	p.count |= scaledFlag
	p.hi, p.lo = scaled(p.hi), scaled(p.lo)
	p.addScaled(scaled(hi), scaled(lo))
}

func (p *Partial) addScaled(hi, lo float64) {
	sum, err := twoSum(p.hi, hi)
	p.hi = sum
	p.lo += err + lo
}

// markSumLost marks the sum as unknown and out of range.
func (p *Partial) markSumLost() {
	p.count &^= scaledFlag
	p.hi, p.lo = math.Inf(1), 0
}

// Merge adds all samples of o, which must not share samples with p. It retains none of o's memory.
func (p *Partial) Merge(o Partial) {
	switch {
	case o.count == 0:
		return
	case p.count == 0:
		*p = o
		p.more = o.more.clone()
		return
	}
	if p.more != nil || o.more != nil {
		p.more = mergeExtra(p.more, o.more)
	}
	p.mergePlain(o)
}

// mergePlain merges everything but the details.
func (p *Partial) mergePlain(o Partial) {
	if p.count == 0 {
		o.more = p.more
		*p = o
		return
	}
	anyScaled := (p.count | o.count) & scaledFlag
	p.count = p.count&scaledFlag + p.Count() + o.Count()
	p.min = min(p.min, o.min)
	p.max = max(p.max, o.max)
	if anyScaled != 0 {
		p.mergeScaled(o)
		return
	}
	sum, err := twoSum(p.hi, o.hi)
	lo := p.lo + (err + o.lo)
	if lo != lo { // NaN: the sum overflowed
		p.widen(o.hi, o.lo)
		return
	}
	p.hi, p.lo = sum, lo
}

// mergeScaled merges sums of which at least one is scaled.
func (p *Partial) mergeScaled(o Partial) {
	if !isFinite(p.hi) || !isFinite(o.hi) {
		p.markSumLost()
		return
	}
	if o.count&scaledFlag == 0 {
		o.hi, o.lo = scaled(o.hi), scaled(o.lo)
	}
	if p.count&scaledFlag == 0 {
		p.count |= scaledFlag
		p.hi, p.lo = scaled(p.hi), scaled(p.lo)
	}
	p.addScaled(o.hi, o.lo)
}

func isFinite(v float64) bool { return v-v == 0 }

// allFinite reports whether all values are finite. It uses several sums for the same reason as AddAll.
func allFinite(values []float64) bool {
	var s0, s1, s2, s3 float64
	for ; len(values) >= lanes; values = values[lanes:] {
		v0, v1, v2, v3 := values[0], values[1], values[2], values[3]
		s0, s1, s2, s3 = s0+(v0-v0), s1+(v1-v1), s2+(v2-v2), s3+(v3-v3)
	}
	for _, v := range values {
		s0 += v - v
	}
	return s0+s1+s2+s3 == 0
}

// twoSum returns a+b rounded, and the exact error of that rounding (Dekker 1971, Knuth TAOCP 2, 4.2.2).
//
// Convert a product with float64() before it gets here. Otherwise Go may fuse it with these additions, as it does on
// arm64, even across calls: they then see the unrounded product, and the error is wrong.
func twoSum(a, b float64) (sum, err float64) {
	sum = a + b
	bb := sum - a
	return sum, (a - (sum - bb)) + (b - bb)
}

// Count returns the number of samples.
func (p Partial) Count() uint64 { return p.count &^ scaledFlag }

// Sum returns the compensated sum, which is 0 for no samples, or ErrOverflow if it is outside float64's range.
func (p Partial) Sum() (float64, error) {
	s := p.hi + p.lo
	if p.count&scaledFlag != 0 {
		s /= scale
	}
	if math.IsNaN(s) || math.IsInf(s, 0) {
		return 0, ErrOverflow
	}
	return s, nil
}

// Min returns the least value; meaningless for no samples.
func (p Partial) Min() float64 { return p.min }

// scaledSum returns the sum times factor as two numbers, the second being the rounding error of the first. factor is a
// power of two that brings it into float64's range. A lost sum is not finite.
func (p Partial) scaledSum(factor float64) (hi, lo float64) {
	if p.count&scaledFlag != 0 {
		factor /= scale
	}
	return twoSum(float64(p.hi*factor), float64(p.lo*factor))
}

// Max returns the greatest value; meaningless for no samples.
func (p Partial) Max() float64 { return p.max }
