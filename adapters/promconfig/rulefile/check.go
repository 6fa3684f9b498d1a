package rulefile

import (
	"errors"
	"fmt"
	"strings"

	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql/parser"
	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/adapters/format/yamllimit"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// Check returns an error if a rule file contains something that could never be evaluated; expressions validates the
// expressions. It is for new files only: stored files must keep loading, so that their other rules run.
func Check(name string, text []byte, expressions parser.Parser) error {
	if err := checkSizes(text); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	groups, err := parse(name, text, Defaults{}, expressions)
	if err != nil {
		return err
	}
	for _, g := range groups {
		if !isStorable(g.Name) {
			return fmt.Errorf("%s: group %.100q: the name is too long, or has control characters other than tabs "+
				"and line breaks", name, g.Name)
		}
		for i, r := range g.Rules {
			if err := checkRecord(&r); err != nil {
				return fmt.Errorf("%s: group %q, rule %d: %w", name, g.Name, i+1, err)
			}
		}
	}
	return nil
}

// isStorable reports whether a group's name can be a label value of its state, with room for the labels of alerts.
func isStorable(group string) bool {
	name, errName := metric.New(rule.JournalName)
	tags, errTags := metric.NewTags([]metric.Tag{{Key: "group", Value: group}})
	series, err := metric.NewSeries(name, tags)
	return errors.Join(errName, errTags, err) == nil && !series.IsExtended()
}

// checkRecord returns an error if r is a recording rule whose results could not be stored.
func checkRecord(r *rule.Rule) error {
	if r.Record == "" {
		return nil
	}
	name, err := r.RecordedMetric()
	if err != nil {
		return err
	}
	var list []metric.Tag
	for key, value := range r.Labels {
		if value != "" {
			list = append(list, metric.Tag{Key: key, Value: value})
		}
	}
	tags, err := metric.NewTags(list)
	if err != nil {
		return err
	}
	_, err = metric.NewSeries(name, tags)
	return err
}

// checkSizes rejects templates that could overflow the stack of their parser, and too many copies of group labels.
func checkSizes(text []byte) error {
	var file rulefmt.RuleGroups
	_ = yaml.Unmarshal(text, &file) // Prometheus' parser reports the errors, with their lines.
	copies := 0
	for _, g := range file.Groups {
		copies += len(g.Labels) * len(g.Rules)
		if copies > yamllimit.ValuesMax {
			return fmt.Errorf("group %q: the file is too large once each rule has the labels of its group", g.Name)
		}
		largeInGroup := hasLargeTemplate(g.Labels)
		for i, r := range g.Rules {
			if r.Alert != "" &&
				(largeInGroup || hasLargeTemplate(r.Labels) || hasLargeTemplate(r.Annotations)) {
				return fmt.Errorf("group %q, rule %d: a template has more than %d actions",
					g.Name, i+1, rule.TemplateActionsMax)
			}
		}
	}
	return nil
}

func hasLargeTemplate(templates map[string]string) bool {
	for _, text := range templates {
		if strings.Count(text, "{{") > rule.TemplateActionsMax {
			return true
		}
	}
	return false
}
