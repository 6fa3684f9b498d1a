package aggregate

import (
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	// GrowthSeries is how many series Growth should see.
	GrowthSeries = 10
	// GrowthSamples is how many samples of each it should see.
	GrowthSamples = 30
	// A counter has at least risesMin rises, and risesPerFall for each fall. That it never falls is no evidence: nor
	// does a fixed price.
	risesMin, risesPerFall = 20, 10
	// Random values fall at every second step, and rarely less than once in stepsPerFall.
	stepsPerFall = 4
	// Samples are regular if this share of the gaps is within gapTolerance of the median of their series.
	regularShare, gapTolerance = 0.8, 0.2
)

// Growth is the evidence that the samples of a metric without a type are running totals.
type Growth struct {
	steps, rises, falls, regularSteps int
}

// Add takes consecutive samples of one series.
func (g *Growth) Add(samples []Point) {
	if len(samples) < 2 {
		return
	}
	gaps := make([]float64, len(samples)-1)
	for i, next := range samples[1:] {
		gaps[i] = float64(next.At - samples[i].At)
		if next.Value > samples[i].Value {
			g.rises++
		} else if next.Value < samples[i].Value {
			g.falls++
		}
	}
	g.steps += len(gaps)
	slices.Sort(gaps)
	median := gaps[len(gaps)/2]
	for _, gap := range gaps {
		if gap > 0 && gap >= (1-gapTolerance)*median && gap <= (1+gapTolerance)*median {
			g.regularSteps++
		}
	}
}

// Evidence returns GrowsLikeCounter, NotCounter or NoEvidence. A counter that is new, idle or has just been reset
// gives no evidence.
func (g *Growth) Evidence(name metric.Metric) CounterEvidence {
	fallsOften := g.falls > GrowthSeries && g.falls >= g.steps/stepsPerFall
	isFixedAmount := g.steps >= risesMin && g.rises == 0 && !g.isRegular()
	switch {
	case g.rises >= risesMin && g.Suggests(name):
		return GrowsLikeCounter
	case fallsOften, isFixedAmount:
		return NotCounter
	}
	return NoEvidence
}

func (g *Growth) isRegular() bool { return float64(g.regularSteps) >= regularShare*float64(g.steps) }

// Suggests reports whether the samples are like those of a counter, however few they are.
func (g *Growth) Suggests(name metric.Metric) bool {
	_, hasSuffix := name.Family()
	return g.rises > 1 && g.rises >= risesPerFall*g.falls && (hasSuffix || g.isRegular())
}

// Excludes reports whether no further samples of so many series could show a counter.
func (g *Growth) Excludes(series int) bool {
	risesMost := g.rises + series*(GrowthSamples-1) - g.steps
	return risesMost < max(risesMin, risesPerFall*g.falls)
}
