package options

import (
	"context"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The names of the options of retention.
const (
	RetentionName     = "RETENTION"
	RetentionSizeName = "RETENTION_SIZE"
)

// Policies changes the retention policy.
type Policies interface {
	// SetRetention is that of inbound.Cluster.
	SetRetention(ctx context.Context, policy metric.RetentionPolicy) error
}

// Retention is the Option RETENTION.
type Retention struct {
	Policy *metric.RetentionPolicy // nil if the option is not set; its size is ignored
	Admin  Policies
}

// Name implements Option.
func (Retention) Name() string { return RetentionName }

// Value implements Option.
func (r Retention) Value() string {
	if r.Policy == nil {
		return ""
	}
	return r.Policy.String()
}

// InForce implements Option.
func (Retention) InForce(state *cluster.State) string { return state.Retention().String() }

// Original implements Option. A command that has only changed rules does not count.
func (r Retention) Original(founding, state *cluster.State) string {
	if founding.Retention().Default != state.Retention().Default {
		return ""
	}
	return r.InForce(founding)
}

// Extend implements Option. It applies the default period and the rules separately, each unless it could expire more.
// Of such rules it still applies each change that keeps more.
func (r Retention) Extend(ctx context.Context, state *cluster.State, previous string) error {
	policy := state.Retention()
	extended := r.wanted(policy, previous)
	if !metric.IsLongerRetention(extended.Default, policy.Default) {
		extended.Default = policy.Default
	}
	if !extended.KeepsAllOf(policy) {
		wanted := extended.Rules
		extended.Rules = lengthen(policy.Rules, wanted)
		extended = withLongerRules(withoutShorterRules(extended, wanted), wanted)
	}
	if extended.Equal(policy) {
		return nil
	}
	return r.Admin.SetRetention(ctx, extended)
}

// lengthen returns the rules, each with the period that wanted has for its pattern if that is longer.
func lengthen(rules, wanted []metric.RetentionRule) []metric.RetentionRule {
	rules = slices.Clone(rules)
	for i, rule := range rules {
		j := indexOfPattern(wanted, rule.Pattern)
		if j >= 0 && metric.IsLongerRetention(wanted[j].Keep, rule.Keep) {
			rules[i] = wanted[j]
		}
	}
	return rules
}

// withoutShorterRules removes each rule that wanted lacks, unless samples could then expire earlier.
func withoutShorterRules(policy metric.RetentionPolicy, wanted []metric.RetentionRule) metric.RetentionPolicy {
	for i, rule := range slices.Backward(policy.Rules) {
		without := policy
		without.Rules = slices.Delete(slices.Clone(policy.Rules), i, i+1)
		if indexOfPattern(wanted, rule.Pattern) < 0 && without.KeepsAllOf(policy) {
			policy = without
		}
	}
	return policy
}

// withLongerRules adds each new rule of wanted, unless samples could then expire earlier. The first matching rule
// applies, so a new rule goes before the rules that follow it in wanted, or else to the next place that is safe.
func withLongerRules(policy metric.RetentionPolicy, wanted []metric.RetentionRule) metric.RetentionPolicy {
	for i, rule := range wanted {
		if policy.HasRuleFor(rule.Pattern) || len(policy.Rules) >= metric.RetentionRulesMax {
			continue
		}
		first := slices.IndexFunc(policy.Rules, func(other metric.RetentionRule) bool {
			return indexOfPattern(wanted, other.Pattern) > i
		})
		if first < 0 {
			first = len(policy.Rules)
		}
		for place := first; place <= len(policy.Rules); place++ {
			with := policy
			with.Rules = slices.Insert(slices.Clone(policy.Rules), place, rule)
			if with.KeepsAllOf(policy) {
				policy = with
				break
			}
		}
	}
	return policy
}

func indexOfPattern(rules []metric.RetentionRule, pattern string) int {
	return slices.IndexFunc(rules, func(rule metric.RetentionRule) bool { return rule.Pattern == pattern })
}

// Command implements Option.
func (r Retention) Command(state *cluster.State, previous string) string {
	wanted := r.wanted(state.Retention(), previous)
	if wanted.Equal(state.Retention()) {
		return ""
	}
	words := []string{"raftmetrics retention set", metric.FormatRetention(wanted.Default)}
	for _, rule := range wanted.Rules {
		text := rule.Pattern + "=" + metric.FormatRetention(rule.Keep)
		words = append(words, "'"+strings.ReplaceAll(text, "'", `'\''`)+"'")
	}
	return strings.Join(words, " ")
}

// wanted returns the policy with the option in force. It keeps the rules that commands have added, and these come
// first, so that they apply to the same metrics as before.
func (r Retention) wanted(policy metric.RetentionPolicy, previous string) metric.RetentionPolicy {
	before, _ := metric.ParseRetentionPolicy(RetentionName, previous) // If that fails, it removes no rule.
	added := slices.DeleteFunc(slices.Clone(policy.Rules), func(rule metric.RetentionRule) bool {
		return slices.Contains(before.Rules, rule) || r.Policy.HasRuleFor(rule.Pattern)
	})
	others := slices.DeleteFunc(slices.Clone(policy.Rules), func(rule metric.RetentionRule) bool {
		return slices.Contains(added, rule)
	})
	wanted := metric.RetentionPolicy{Default: r.Policy.Default, Rules: policy.Rules, Size: policy.Size}
	if !slices.Equal(others, r.Policy.Rules) {
		wanted.Rules = append(added, r.Policy.Rules...)
	}
	return wanted
}

// RetentionSize is the Option RETENTION_SIZE.
type RetentionSize struct {
	Size  *bytesize.Size // nil if the option is not set
	Admin Policies
}

// Name implements Option.
func (RetentionSize) Name() string { return RetentionSizeName }

// Value implements Option.
func (r RetentionSize) Value() string {
	if r.Size == nil {
		return ""
	}
	return r.Size.String()
}

// InForce implements Option.
func (RetentionSize) InForce(state *cluster.State) string { return state.Retention().Size.String() }

// Original implements Option.
func (r RetentionSize) Original(founding, state *cluster.State) string {
	if founding.Retention().Size != state.Retention().Size {
		return ""
	}
	return r.InForce(founding)
}

// Extend implements Option.
func (r RetentionSize) Extend(ctx context.Context, state *cluster.State, _ string) error {
	policy := state.Retention()
	if policy.Size == 0 || (*r.Size != 0 && *r.Size <= policy.Size) {
		return nil
	}
	return r.Admin.SetRetention(ctx,
		metric.RetentionPolicy{Default: policy.Default, Rules: policy.Rules, Size: *r.Size})
}

// Command implements Option.
func (r RetentionSize) Command(state *cluster.State, _ string) string {
	if *r.Size == state.Retention().Size {
		return ""
	}
	return "raftmetrics retention set --size " + r.Value()
}
