package bounds

import (
	"strings"
	"unique"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
)

// Spellings records how a Prometheus 2 spells bounds, which depends on the client library of each target.
type Spellings map[spellingKey]unique.Handle[string]

type spellingKey struct {
	level int    // an index of scopes' result
	scope uint64 // the hash at that level
	bound unique.Handle[string]
}

var (
	// anyInteger matches every integer bucket bound, such as le=1. Its spelling is their suffix: ".0" or none.
	anyInteger = unique.Make("integer")
	// ambiguous is the spelling of a scope whose series disagree.
	ambiguous = unique.Make("ambiguous")
)

// scopes returns hashes of a series without its bounds, and of ever larger groups that tend to share a library.
func scopes(series labels.Labels) []uint64 {
	own := labels.NewBuilder(series).Del(names...).Labels().Hash()
	ofTarget, buffer := series.HashForLabels(nil, model.MetricNameLabel, model.InstanceLabel, model.JobLabel)
	ofMetric, buffer := series.HashForLabels(buffer, model.MetricNameLabel, model.JobLabel)
	if !series.Has(model.JobLabel) {
		return []uint64{own, ofTarget, ofMetric}
	}
	ofJob, _ := series.HashForLabels(buffer, model.JobLabel)
	return []uint64{own, ofTarget, ofMetric, ofJob}
}

// Add records a series of Prometheus. If its spelling has changed, the one added last counts.
func (s Spellings) Add(series labels.Labels) {
	for _, name := range names {
		value := series.Get(name)
		if value == "" {
			continue
		}
		stored := normalized(value)
		short, isInteger := strings.CutSuffix(stored, ".0")
		for level, scope := range scopes(series) {
			s.put(spellingKey{level, scope, unique.Make(stored)}, value)
			if isInteger && (value == short || value == stored) {
				s.put(spellingKey{level, scope, anyInteger}, value[len(short):])
			}
		}
	}
}

func (s Spellings) put(key spellingKey, spelling string) {
	if previous, found := s[key]; found && key.level > 0 && previous.Value() != spelling {
		s[key] = ambiguous
	} else {
		s[key] = unique.Make(spelling)
	}
}

// Restore spells the normalized bounds in a label set as Prometheus does for that series, or else for the most similar
// ones. It returns false if it leaves a bound whose spelling is in doubt.
func (s Spellings) Restore(set map[string]string) bool {
	allKnown := true
	for _, name := range names {
		if value := set[name]; value != "" && value == normalized(value) {
			spelling, known := s.find(labels.FromMap(set), value)
			set[name] = spelling
			allKnown = allKnown && known
		}
	}
	return allKnown
}

func (s Spellings) find(series labels.Labels, stored string) (_ string, known bool) {
	short, isInteger := strings.CutSuffix(stored, ".0")
	for level, scope := range scopes(series) {
		spelling, found := s[spellingKey{level, scope, unique.Make(stored)}]
		suffix, hasSuffix := s[spellingKey{level, scope, anyInteger}]
		switch {
		case spelling == ambiguous, isInteger && suffix == ambiguous:
			return stored, false
		case found:
			return spelling.Value(), true
		case isInteger && hasSuffix:
			return short + suffix.Value(), true
		}
	}
	return stored, !isInteger // Libraries agree on 0.5 and +Inf.
}
