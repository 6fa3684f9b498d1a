package scrape

import "math/rand/v2"

// Kind is how the values of a series change.
type Kind int

// Kinds of values.
const (
	Counter  Kind = iota // of requests: some series are busy, others mostly idle
	Seconds              // a counter of CPU time, in hundredths of a second
	Gauge                // walks in steps of a hundredth
	Bytes                // of memory, in pages
	Constant             // a limit, or information about a pod
	Bucket               // the counters of a histogram
	Precise              // walks in steps that use all digits
	Big                  // a counter of bytes, over 1e12
)

// values are those of one series, in order.
type values struct {
	random rand.PCG
	kind   Kind
	at     int64
	pace   int64 // how much it changes at a time
	exact  float64
}

func newValues(seed, series uint64, kind Kind, factor int64) values {
	v := values{random: *rand.NewPCG(seed, series), kind: kind}
	v.pace = 1 << (v.random.Uint64() % 10)
	v.at = int64(v.random.Uint64() % 100_000)
	switch kind { //nolint:exhaustive // the others begin as they are
	case Bucket: // a bucket counts at least what the narrower ones do
		v.at, v.pace = v.at*factor, v.pace*factor
	case Big:
		v.at, v.pace = v.at*1e8+1e12, v.pace*1e5
	case Precise:
		v.exact = float64(v.at) / 1e3
	}
	return v
}

// upTo returns a number from 0 to most.
func (v *values) upTo(most int64) int64 { return int64(v.random.Uint64() % uint64(most+1)) }

func (v *values) next() float64 {
	switch v.kind {
	case Constant:
		return float64(v.at % 100)
	case Precise:
		v.exact += float64(v.random.Uint64()>>11)/(1<<53) - 0.5
		return v.exact
	case Gauge, Bytes:
		v.at += v.upTo(2*v.pace) - v.pace
		if v.at < 0 {
			v.at = -v.at
		}
		if v.kind == Bytes {
			return float64(v.at * 4096)
		}
		return float64(v.at) / 100
	case Seconds:
		v.at += v.upTo(v.pace)
		return float64(v.at) / 100
	case Bucket: // all buckets draw the same numbers
		v.at += int64(v.random.Uint64()%8) * v.pace
	case Counter, Big:
		v.at += v.upTo(v.pace)
	}
	return float64(v.at)
}
