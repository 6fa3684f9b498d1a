package health

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// behindLeast is how many evaluations of a group must be due before it is behind: one may be running.
const behindLeast = 2

// RulesBehind checks the groups that this node evaluates.
func RulesBehind(groups []rule.GroupStatus) string {
	behind, missing, skipped := []string(nil), 0, 0
	gaps := map[string]time.Time{} // by file: the first result that was skipped
	for _, g := range groups {
		if g.Node == "" {
			continue
		}
		skipped += g.Skipped
		if g.Skipped > 0 && slices.ContainsFunc(g.Rules, func(r rule.Status) bool { return r.Record != "" }) {
			if at := g.FirstSkipped.Add(-g.QueryOffset); gaps[g.File].IsZero() || at.Before(gaps[g.File]) {
				gaps[g.File] = at
			}
		}
		if g.Missing >= behindLeast {
			behind, missing = append(behind, g.Name+" in "+g.File), missing+g.Missing
		}
	}
	switch {
	case len(behind) > 0:
		return fmt.Sprintf("the evaluation of rules is behind: %d evaluations are due, of %s; "+
			"if it does not catch up and no other problem explains it, use a longer interval or cheaper expressions",
			missing, first(behind))
	case len(gaps) > 0:
		return fmt.Sprintf("%d evaluations of rules were skipped, since they were due for too long; "+
			"this warning ends within an hour; backfill their results with %s", skipped, backfillsOf(gaps))
	case skipped > 0:
		return fmt.Sprintf(
			"%d evaluations of rules were skipped, since they were due for too long; "+
				"alerts continue from their last state", skipped,
		)
	}
	return ""
}

// backfillsOf returns the requests that record the results of each file from a time on.
func backfillsOf(gaps map[string]time.Time) string {
	var requests []string
	for _, file := range slices.Sorted(maps.Keys(gaps)) {
		name := url.PathEscape(strings.TrimPrefix(file, rule.FileOfAPI("")))
		requests = append(requests, "POST /rules/"+name+"/evaluate?from="+gaps[file].UTC().Format(time.RFC3339))
	}
	return strings.Join(requests, " and ")
}

// RulesStalled names the rule groups that no node evaluates.
func RulesStalled(stalls []target.SharedFailure) string {
	if len(stalls) == 0 {
		return ""
	}
	groups := make([]string, len(stalls))
	for i, s := range stalls {
		groups[i] = s.String()
	}
	return "rule groups are not evaluated, so they record nothing and their alerts may not be sent: " + first(groups)
}

// RulesFailing checks the last evaluation of each rule on this node.
func RulesFailing(groups []rule.GroupStatus) string {
	var failing []string
	for _, g := range groups {
		for _, r := range g.Rules {
			if r.Error != "" {
				failing = append(failing, r.Record+r.Alert+" ("+g.Name+" in "+g.File+"): "+r.Error)
			}
		}
	}
	if len(failing) == 0 {
		return ""
	}
	return "rules fail, so they record nothing and their alerts do not change: " + first(failing)
}

// MatchersOutdated names the first of the matchers that miss series by their spelling.
func MatchersOutdated(matchers []string) string {
	if len(matchers) == 0 {
		return ""
	}
	return "matchers select the wrong series, so alerts may be misrouted or never fire: " + first(matchers) +
		"; the console and /api/v1/rules show a warning at each such rule"
}

// TargetsDown checks the targets that this node scrapes.
func TargetsDown(targets []target.Status) string {
	var down []string
	for _, t := range targets {
		if t.Health == target.Down {
			down = append(down, t.URL+" ("+t.Job+"): "+t.Error)
		}
	}
	if len(down) == 0 {
		return ""
	}
	return "targets cannot be scraped: " + first(down)
}

// first returns the first of several things, and how many others there are.
func first(list []string) string {
	switch len(list) {
	case 1:
		return list[0]
	case 2:
		return list[0] + ", and 1 other"
	}
	return fmt.Sprintf("%s, and %d others", list[0], len(list)-1)
}

// ignoredMax bounds the parts that ConfigIgnored lists. The log has all of them.
const ignoredMax = 5

// ConfigIgnored names the first of the parts of PROMETHEUS_CONFIG that have no effect.
func ConfigIgnored(parts []string) string {
	if len(parts) == 0 {
		return ""
	}
	more := ""
	if len(parts) > ignoredMax {
		parts, more = parts[:ignoredMax], "; the log has all of them"
	}
	return "parts of PROMETHEUS_CONFIG are ignored: " + strings.Join(parts, "; ") + more
}
