package metric

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const keepForm = "a whole number of hours, days, weeks or years, such as 12h or 30d, or 0 to keep everything"

// ParseRetention parses a retention period such as "30d"; "0" means forever. field names it in errors.
func ParseRetention(field, text string) (time.Duration, error) {
	keep, err := parseRetention(text)
	if err != nil {
		return 0, fault.Field(field, "is "+fault.Quote(text), keepForm)
	}
	return keep, nil
}

// FormatRetention formats a retention period for ParseRetention, in days if possible and otherwise in hours.
func FormatRetention(keep time.Duration) string {
	hours := int64(keep / time.Hour)
	switch {
	case hours == 0:
		return "0"
	case hours%24 == 0:
		return strconv.FormatInt(hours/24, 10) + "d"
	}
	return strconv.FormatInt(hours, 10) + "h"
}

// String formats the periods for ParseRetentionPolicy, provided that no pattern contains a comma; "0" keeps everything.
func (p RetentionPolicy) String() string {
	parts := []string{FormatRetention(p.Default)}
	for _, r := range p.Rules {
		parts = append(parts, r.Pattern+"="+FormatRetention(r.Keep))
	}
	return strings.Join(parts, ",")
}

// Equal reports whether both have the same default, size and rules in the same order. It ignores the other fields.
func (p RetentionPolicy) Equal(q RetentionPolicy) bool {
	return p.Default == q.Default && p.Size == q.Size && slices.Equal(p.Rules, q.Rules)
}

// IsZero reports whether the policy keeps everything and has no rules.
func (p RetentionPolicy) IsZero() bool { return p.Default == 0 && p.Size == 0 && len(p.Rules) == 0 }

// Of returns the retention period of a metric; 0 means forever.
func (p RetentionPolicy) Of(name Metric) time.Duration {
	if i := p.RuleOf(name); i < len(p.Rules) {
		return p.Rules[i].Keep
	}
	return p.Default
}

// RuleOf returns the index of the rule that applies to a metric, or the number of rules if the default applies.
func (p RetentionPolicy) RuleOf(name Metric) int {
	for i, r := range p.Rules {
		if matchPattern(r.Pattern, name.text) {
			return i
		}
	}
	return len(p.Rules)
}

// Newest returns the newest of the cut-offs, or TimestampMin if nothing expires.
func (c Cutoffs) Newest() Timestamp {
	newest := c.Default
	for _, r := range c.Rules {
		newest = max(newest, r.Before)
	}
	return newest
}

// MedianTimes returns the median of clocks, or the two middle values of an even number. Up to half of the clocks can
// therefore neither push early ahead of the others, nor pull late behind them. clocks must not be empty.
func MedianTimes(clocks []Timestamp) (early, late Timestamp) {
	sorted := slices.Clone(clocks)
	slices.Sort(sorted)
	return sorted[(len(sorted)-1)/2], sorted[len(sorted)/2]
}
