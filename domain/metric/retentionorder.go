package metric

import (
	"slices"
	"strings"
	"time"
)

// IsLongerRetention reports whether period a keeps samples longer than b. 0 is forever.
func IsLongerRetention(a, b time.Duration) bool { return b != 0 && (a == 0 || a > b) }

// KeepsAllOf reports whether p certainly keeps every sample that q keeps, whatever metrics there are. It may miss that
// for patterns that begin with a wildcard.
func (p RetentionPolicy) KeepsAllOf(q RetentionPolicy) bool {
	if p.Size != 0 && (q.Size == 0 || p.Size < q.Size) {
		return false
	}
	ours, theirs := p.rulesAndDefault(), q.rulesAndDefault()
	for i, our := range ours {
		for j, their := range theirs {
			if hasPattern(ours[:i], their.Pattern) || hasPattern(theirs[:j], our.Pattern) || areDisjoint(our, their) {
				continue // No metric gets both rules.
			}
			// Only a rule exempts a metric from the size limit, and the default does not.
			losesExemption := p.Size != 0 && their.Keep == 0 && j < len(q.Rules) && i == len(p.Rules)
			if IsLongerRetention(their.Keep, our.Keep) || losesExemption {
				return false
			}
		}
	}
	return true
}

func (p RetentionPolicy) rulesAndDefault() []RetentionRule {
	return append(slices.Clone(p.Rules), RetentionRule{Pattern: "*", Keep: p.Default})
}

// HasRuleFor reports whether one of the rules has exactly this pattern.
func (p RetentionPolicy) HasRuleFor(pattern string) bool { return hasPattern(p.Rules, pattern) }

func hasPattern(rules []RetentionRule, pattern string) bool {
	return slices.ContainsFunc(rules, func(r RetentionRule) bool { return r.Pattern == pattern })
}

// areDisjoint reports whether the text before their first wildcards shows that no name matches both rules.
func areDisjoint(a, b RetentionRule) bool {
	prefix := func(r RetentionRule) string { return r.Pattern[:strings.IndexAny(r.Pattern+"*", "*?")] }
	return !strings.HasPrefix(prefix(a), prefix(b)) && !strings.HasPrefix(prefix(b), prefix(a))
}
