package retention

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// foreignSyntax are the characters of regular expressions and selectors that patterns take literally.
	foreignSyntax = `.+|()[]{}^$\`
	// examplesMax bounds the metrics that an error names.
	examplesMax = 10
	// patternsInterval is the time between two checks of the policy in force, and bounds each.
	patternsInterval = 15 * time.Second
)

// SelectorParser reads PromQL selectors.
type SelectorParser interface {
	// ParseSelector returns the series that text selects, or an error if it is not a selector.
	ParseSelector(text string) (metric.Part, error)
}

// checkPatterns rejects a new rule that matches no metric, but would as a regular expression or a selector: the metrics
// that it was meant to keep would get the default retention. Patterns that are in force already pass.
func (a *Admin) checkPatterns(ctx context.Context, policy metric.RetentionPolicy) error {
	return a.checkRules(ctx, policy.Rules, a.config.Policy.Retention().Rules)
}

// WatchPatterns checks the policy in force against the metrics that exist until ctx ends. Its rules may come from the
// option RETENTION, or be older than the metrics that they were meant for.
func (a *Admin) WatchPatterns(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-a.config.Timer.After(patternsInterval):
			a.ReviewPatterns(ctx)
		}
	}
}

// ReviewPatterns updates MistakenPattern. While the metrics cannot be listed, the last result stays.
func (a *Admin) ReviewPatterns(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, patternsInterval)
	defer cancel()
	switch err := a.checkRules(ctx, a.config.Policy.Retention().Rules, nil); {
	case err == nil:
		a.mistaken.Store(nil)
	case fault.KindOf(err) == fault.Invalid:
		a.mistaken.Store(new(fault.From(err).Message()))
	}
}

// MistakenPattern describes a rule in force that was meant as a regular expression or a selector, with the form that
// works. It returns "" if there is none, and does not block.
func (a *Admin) MistakenPattern() string {
	if message := a.mistaken.Load(); message != nil {
		return *message
	}
	return ""
}

// checkRules returns a fault.Invalid for the first rule with a mistaken pattern that none of the exempt rules has.
func (a *Admin) checkRules(ctx context.Context, rules, exempt []metric.RetentionRule) error {
	var all *inbound.Listed
	for i, r := range rules {
		isExempt := slices.ContainsFunc(exempt, func(c metric.RetentionRule) bool { return c.Pattern == r.Pattern })
		if isExempt || !strings.ContainsAny(r.Pattern, foreignSyntax) {
			continue
		}
		if all == nil {
			listed, err := a.metrics(ctx, metric.Part{})
			if err != nil {
				return err
			}
			all = &listed
		}
		if all.Truncated || slices.ContainsFunc(all.Items, r.Matches) {
			continue
		}
		if err := a.checkUnmatched(ctx, fmt.Sprintf("rules[%d].metric", i), r.Pattern, all.Items); err != nil {
			return err
		}
	}
	return nil
}

// checkUnmatched returns an error if a pattern that matches none of all metrics was meant as something else.
func (a *Admin) checkUnmatched(ctx context.Context, field, pattern string, all []string) error {
	problem := "is " + fault.Quote(pattern) + ", which matches no metric: it is not read as a "
	if part, err := a.config.Selectors.ParseSelector(pattern); err == nil {
		selected, err := a.metrics(ctx, part)
		if err != nil {
			return err
		}
		if len(selected.Items) > 0 {
			return fault.Field(field, problem+"selector, since retention applies to whole metrics",
				oneRuleEach(selected.Items))
		}
	}
	meant := matchingRegexp(pattern, all)
	if len(meant) == 0 {
		return nil
	}
	form := oneRuleEach(meant)
	wildcards := metric.RetentionRule{Pattern: asWildcards(pattern)}
	if slices.Equal(meant, filter(all, wildcards.Matches)) {
		form = "the pattern " + fault.Quote(wildcards.Pattern) + ", in which * is any string and ? one character"
	}
	return fault.Field(field, problem+"regular expression", form)
}

// matchingRegexp returns the names that pattern matches as a regular expression: entirely, unless it has an anchor
// itself.
func matchingRegexp(pattern string, names []string) []string {
	if !strings.HasPrefix(pattern, "^") && !strings.HasSuffix(pattern, "$") {
		pattern = "^(?:" + pattern + ")$"
	}
	if metric.PatternStates(pattern) > metric.PatternStatesMax {
		return nil
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil
	}
	return filter(names, re.MatchString)
}

// asWildcards translates the simplest regular expressions.
func asWildcards(pattern string) string {
	switch starts, ends := strings.HasPrefix(pattern, "^"), strings.HasSuffix(pattern, "$"); {
	case starts && !ends:
		pattern += ".*"
	case ends && !starts:
		pattern = ".*" + pattern
	}
	return strings.NewReplacer(".*.*", "*", ".*", "*", ".+", "?*", `\.`, ".", ".", "?", "^", "", "$", "").
		Replace(pattern)
}

func filter(names []string, keep func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !keep(name) })
}

func oneRuleEach(names []string) string {
	text := "names of metrics, with * and ? as wildcards, in one rule each: " +
		strings.Join(names[:min(len(names), examplesMax)], ", ")
	if len(names) > examplesMax {
		text += fmt.Sprintf(" and %d more", len(names)-examplesMax)
	}
	return text
}

// metrics lists the metrics that have series in a part.
func (a *Admin) metrics(ctx context.Context, part metric.Part) (inbound.Listed, error) {
	listing, err := metric.NewListing(metric.ListingSpec{Kind: metric.ListMetrics, Limit: metric.ListingMax})
	if err == nil {
		listing, err = listing.Within(part, metric.Metric{})
	}
	if err != nil {
		return inbound.Listed{}, err
	}
	return a.config.Queries.ListSeries(ctx, inbound.ListRequest{Listing: listing})
}
