package aggregate

import "math"

// lanes is the number of independent sums in AddAll. Each addition depends on the previous one in its sum, so several
// sums keep the CPU's pipeline full.
const lanes = 4

// AddAll is equivalent to calling Add for every value, in about a third of the time. Sums may differ from Add's in
// their last bits, within the same error bound.
func (p *Partial) AddAll(values []float64) {
	if len(values) < 2*lanes {
		for _, v := range values {
			p.Add(v)
		}
		return
	}
	var h0, h1, h2, h3, l0, l1, l2, l3 float64
	least, greatest := values[0], values[0]
	i := 0
	for ; i+lanes <= len(values); i += lanes {
		v := values[i : i+lanes : i+lanes]
		v0, v1, v2, v3 := v[0], v[1], v[2], v[3]
		s0, s1, s2, s3 := h0+v0, h1+v1, h2+v2, h3+v3
		b0, b1, b2, b3 := s0-h0, s1-h1, s2-h2, s3-h3
		l0 += (h0 - (s0 - b0)) + (v0 - b0)
		l1 += (h1 - (s1 - b1)) + (v1 - b1)
		l2 += (h2 - (s2 - b2)) + (v2 - b2)
		l3 += (h3 - (s3 - b3)) + (v3 - b3)
		h0, h1, h2, h3 = s0, s1, s2, s3
		least, greatest = extend(least, greatest, v0, v1, v2, v3)
	}
	part := Partial{count: uint64(i), hi: h0, lo: l0, min: least, max: greatest}
	for _, lane := range [...][2]float64{{h1, l1}, {h2, l2}, {h3, l3}} {
		sum, err := twoSum(part.hi, lane[0])
		part.hi = sum
		part.lo += err + lane[1]
	}
	if !isFinite(part.hi) || !isFinite(part.lo) {
		for _, v := range values { // A sum overflowed or a value is not finite; Add handles both.
			p.Add(v)
		}
		return
	}
	p.mergePlain(part)
	for _, v := range values[i:] {
		p.Add(v)
	}
}

// addUnsummed is AddAll without the sum, which is unknown afterwards. It takes a third of the time.
func (p *Partial) addUnsummed(values []float64) {
	least, greatest, count := p.min, p.max, len(values)
	if p.count == 0 {
		least, greatest = math.Inf(1), math.Inf(-1)
	}
	for _, v := range values {
		switch {
		case v >= least && v <= greatest: // nearly always
		case isFinite(v):
			least, greatest = min(least, v), max(greatest, v)
		default:
			count--
		}
	}
	if count > 0 {
		p.count, p.min, p.max = p.Count()+uint64(count), least, greatest
		p.markSumLost()
	}
}

// extend returns the minimum and maximum of its arguments. Predictable branches are cheaper here than the built-in
// functions, which also handle signed zeros.
func extend(least, greatest, v0, v1, v2, v3 float64) (lo, hi float64) {
	if v0 < least {
		least = v0
	}
	if v0 > greatest {
		greatest = v0
	}
	if v1 < least {
		least = v1
	}
	if v1 > greatest {
		greatest = v1
	}
	if v2 < least {
		least = v2
	}
	if v2 > greatest {
		greatest = v2
	}
	if v3 < least {
		least = v3
	}
	if v3 > greatest {
		greatest = v3
	}
	return least, greatest
}
