package dashboards

import (
	"context"
	"net/url"
	"regexp"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Cluster tells which formats may be stored.
type Cluster interface {
	// FormatLevel returns the level whose formats the cluster writes. It does not block.
	FormatLevel() cluster.FormatLevel
}

// The spellings of variables that need cluster.VariablesLevel.
var (
	newFormat  = regexp.MustCompile(`\$\{\w+:(optional|pattern)\}`)
	macroInSQL = regexp.MustCompile(`\$(filter|promql)\s*\(`)
)

// periodArgument finds the period of PromQL's aggregate(), also in a text with variables, which no parser reads.
var periodArgument = regexp.MustCompile("(?s)\\baggregate\\s*\\(.*,\\s*[\"'`]+period=")

// checkCurrentLevel is checkLevel for the cluster's level, which another node may have raised a moment ago.
func (s *Service) checkCurrentLevel(ctx context.Context, d inbound.Dashboard) error {
	if checkLevel(d, s.cluster.FormatLevel()) == nil {
		return nil
	}
	if err := s.documents.Fence(ctx); err != nil {
		return err
	}
	return checkLevel(d, s.cluster.FormatLevel())
}

// checkLevel rejects a dashboard that the console of an earlier release would misread, while that release may still
// run in the cluster.
func checkLevel(d inbound.Dashboard, level cluster.FormatLevel) error {
	if level >= max(cluster.VariablesLevel, cluster.PeriodsLevel) {
		return nil
	}
	reject := func(place, spelling string) error {
		return fault.Newf(fault.Conflict, "upgrade_needed",
			"%s has %s, which needs format level %d; run raftmetrics upgrade once all nodes have this version",
			place, spelling, cluster.VariablesLevel)
	}
	for _, c := range d.Charts {
		for _, query := range queriesOf(c) {
			if spelling := newSpellingIn(query); spelling != "" {
				return reject("the panel "+fault.Quote(c.Title), spelling)
			}
			if hasPeriod(query) {
				return reject("the panel "+fault.Quote(c.Title), "a calendar period")
			}
		}
	}
	for _, v := range d.Variables {
		if spelling := newFormat.FindString(v.Match); spelling != "" {
			return reject("the variable $"+v.Name, spelling)
		}
	}
	if spelling := newFormat.FindString(markersOf(d)); spelling != "" {
		return reject("the selector of the markers", spelling)
	}
	return nil
}

// hasPeriod reports whether a query needs cluster.PeriodsLevel.
func hasPeriod(query url.Values) bool {
	return query.Get("period") != "" || periodArgument.MatchString(query.Get("promql")) ||
		periodArgument.MatchString(query.Get("sql"))
}

// newSpellingIn returns what a query has of cluster.VariablesLevel, or "".
func newSpellingIn(query url.Values) string {
	texts := slices.Concat(query["filter"], query["part"])
	switch query.Get("mode") {
	case "promql":
		texts = query["promql"]
	case "sql":
		texts = query["sql"]
		if query.Get("parameters") != "" {
			return "SQL with parameters"
		}
		if macro := macroInSQL.FindStringSubmatch(query.Get("sql")); macro != nil {
			return "$" + macro[1] + "()"
		}
	}
	for _, text := range texts {
		if spelling := newFormat.FindString(text); spelling != "" {
			return spelling
		}
	}
	return ""
}
