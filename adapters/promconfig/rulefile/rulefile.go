// Package rulefile parses Prometheus rule files.
package rulefile

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql/parser"
	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/adapters/format/rulegroups"
	"github.com/raftmetrics/raftmetrics/adapters/format/yamlhint"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// mistakesMax bounds the mistakes that an error names.
const mistakesMax = 100

// Defaults apply to groups that do not override them.
type Defaults struct {
	Interval    time.Duration // 0: a minute, as in Prometheus
	QueryOffset time.Duration
	Features    promconfig.Features // that expressions may use
}

// Parse returns the groups of a rule file, in order, with name as their File. An error names the file and the line of
// each mistake.
func Parse(name string, text []byte, d Defaults) ([]rule.Group, error) {
	if err := rulegroups.CheckSize(text); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return parse(name, text, d, d.Features.Parser())
}

func parse(name string, text []byte, d Defaults, expressions parser.Parser) ([]rule.Group, error) {
	if d.Interval == 0 {
		d.Interval = rulegroups.IntervalDefault
	}
	file, errs := rulefmt.Parse(text, false, model.UTF8Validation, expressions, slog.New(slog.DiscardHandler))
	if len(errs) == 0 {
		errs = rejectMetadata(text)
	}
	if len(errs) > 0 {
		errs = errs[:min(len(errs), mistakesMax)]
		// The parser decodes a file twice and reports each mistake twice, differing only in the case of a type name.
		errs = slices.CompactFunc(errs, func(a, b error) bool { return strings.EqualFold(a.Error(), b.Error()) })
		for i, err := range errs {
			errs[i] = fmt.Errorf("%s: %w", name, err)
		}
		return nil, yamlhint.Add(errors.Join(errs...), text)
	}
	groups := make([]rule.Group, 0, len(file.Groups))
	for _, g := range file.Groups {
		group := rule.Group{
			File: name, Name: g.Name, Interval: time.Duration(g.Interval), QueryOffset: d.QueryOffset, Limit: g.Limit,
		}
		if group.Interval == 0 {
			group.Interval = d.Interval
		}
		if g.QueryOffset != nil {
			group.QueryOffset = time.Duration(*g.QueryOffset)
		}
		for _, r := range g.Rules {
			labels := maps.Clone(g.Labels)
			if labels == nil {
				labels = map[string]string{}
			}
			maps.Copy(labels, r.Labels)
			group.Rules = append(group.Rules, rule.Rule{
				Record: r.Record, Alert: r.Alert, Expression: r.Expr, Labels: labels, Annotations: r.Annotations,
				For: time.Duration(r.For), KeepFiringFor: time.Duration(r.KeepFiringFor),
			})
		}
		groups = append(groups, group)
	}
	return groups, nil
}

// rejectMetadata returns an error for each rule of a valid file that has the field metadata. It would have no effect,
// and the last release skips a file that has it, even with an empty value.
func rejectMetadata(text []byte) (errs []error) {
	if !bytes.Contains(text, []byte("metadata")) {
		return nil
	}
	var file struct {
		Groups []struct {
			Name  string
			Rules []struct{ Metadata yaml.Node }
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		return []error{err}
	}
	for _, g := range file.Groups {
		for i := range g.Rules {
			if n := &g.Rules[i].Metadata; !n.IsZero() {
				errs = append(errs, fmt.Errorf("%d:%d: group %q, rule %d: metadata is not supported; remove it",
					n.Line, n.Column, g.Name, i+1))
			}
		}
	}
	return errs
}

// ParseWhole is Parse for files that users check or upload. It also rejects what Prometheus ignores with a warning:
// YAML documents after the first. It has no size limits, so that stored files keep loading.
func ParseWhole(name string, text []byte, enabled promconfig.Features) ([]rule.Group, error) {
	groups, err := parse(name, text, Defaults{}, enabled.Parser())
	if err != nil {
		return nil, err
	}
	if hint := yamlhint.FurtherDocument(text); hint != "" {
		return nil, fmt.Errorf("%s: %s", name, hint)
	}
	return groups, nil
}
