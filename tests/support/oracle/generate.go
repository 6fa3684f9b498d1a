package oracle

import (
	"math/rand/v2"
	"time"
)

var hosts = []string{"a", "b", "c"}

// Generator draws samples and queries in a span of time.
type Generator struct {
	*rand.Rand

	From, Until time.Time // whole hours
	Zones       []*time.Location
}

func pick[T any](g Generator, from ...T) T { return from[g.IntN(len(from))] }

// Samples returns the samples of all hosts. Many are at a full hour or just before one, where windows meet.
func (g Generator) Samples(kind Kind) (samples []Sample) {
	for _, host := range hosts {
		total := 0
		for at := g.From; at.Before(g.Until); at = at.Add(30 * time.Minute) {
			switch kind {
			case Gauge:
				samples = append(samples, Sample{Host: host, At: at, Value: g.NormFloat64() * 20})
			case Counter:
				if g.IntN(200) == 0 {
					total = 0
				}
				total += g.IntN(1000)
				samples = append(samples, Sample{Host: host, At: at, Value: float64(total)})
			case Events:
				for range g.IntN(5) {
					offset := time.Duration(pick(g, 0, 0, -1, 1, 999, g.Int64N(1800e6))) * time.Microsecond
					samples = append(samples, Sample{Host: host, At: at.Add(offset), Value: g.money()})
				}
			case Deltas:
				if g.IntN(3) == 0 {
					offset := time.Duration(pick(g, 0, -1, g.Int64N(1700e3))) * time.Millisecond
					samples = append(samples, Sample{Host: host, At: at.Add(offset), Value: float64(1 + g.IntN(9))})
				}
			}
		}
	}
	return samples
}

func (g Generator) money() float64 { return float64(g.IntN(pick(g, 10_000, 1_000_000_000))-1000) / 100 }

// Corrections returns new values for some timestamps of samples.
func (g Generator) Corrections(samples []Sample) (corrections []Sample) {
	for range len(samples)/50 + 1 {
		s := pick(g, samples...)
		for range 1 + g.IntN(3) {
			s.Value = g.money()
			corrections = append(corrections, s)
		}
	}
	return corrections
}

// Query returns a query of a kind of data.
func (g Generator) Query(kind Kind) Query {
	functions := []string{"count", "sum", "avg", "min", "max"}
	if kind == Counter || kind == Deltas {
		functions = append(functions, "increase", "increase")
	}
	unit := pick(g, time.Second, time.Hour)
	margin := func() time.Duration { return time.Duration(g.Int64N(int64(g.Until.Sub(g.From)/2/unit))) * unit }
	return Query{
		Kind: kind, Function: pick(g, functions...), From: g.From.Add(margin()), Until: g.Until.Add(-margin()),
		Window: pick(g, "", "1d", "1d", "1w", "1mo"), Zone: pick(g, g.Zones...),
		Host: pick(g, "", "", pick(g, hosts...)), ByHost: g.IntN(2) == 0,
	}
}
