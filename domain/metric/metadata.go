package metric

import (
	"slices"
	"strings"
	"time"
)

// MetadataAgeMax is how long metadata counts after a client sent it.
const MetadataAgeMax = 24 * time.Hour

// Type is what the metadata of a metric, or of its family, declares.
type Type uint8

// The types.
const (
	TypeUnknown Type = iota
	TypeCounter
	TypeDistribution // a histogram or a summary
	TypeOther        // such as a gauge
)

const totalSuffix = "_total"

var counterSuffixes = []string{totalSuffix, "_bucket", "_count", "_sum"}

// Family returns the name without the suffix of a counter, and whether it has one.
func (n Metric) Family() (family string, hasSuffix bool) {
	i := slices.IndexFunc(counterSuffixes, func(suffix string) bool { return strings.HasSuffix(n.text, suffix) })
	if i < 0 {
		return n.text, false
	}
	return strings.TrimSuffix(n.text, counterSuffixes[i]), true
}

// TypeOfSamples returns TypeCounter, TypeOther or TypeUnknown, given the declared types of the metric and of its
// Family. The buckets, count and sum of a distribution are counters, and its quantiles are not.
func (n Metric) TypeOfSamples(own, ofFamily Type) Type {
	_, hasSuffix := n.Family()
	isTotal := strings.HasSuffix(n.text, totalSuffix)
	switch {
	case own == TypeCounter:
		return TypeCounter
	case own != TypeUnknown:
		return TypeOther
	case isTotal && ofFamily == TypeCounter, hasSuffix && !isTotal && ofFamily == TypeDistribution:
		return TypeCounter
	}
	return TypeUnknown
}
