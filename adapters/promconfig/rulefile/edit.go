package rulefile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/format/rulegroups"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

// Unwrap implements outbound.RuleParser.
func (p Parser) Unwrap(name string, content []byte) ([]byte, error) {
	if err := rulegroups.CheckSize(content); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if !rulegroups.IsWrapped(content) {
		return content, nil
	}
	groups, err := rulegroups.Unwrap(name, content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return p.encodeChecked(name, groups)
}

// encodeChecked returns a file with these groups if it passes Check. Errors name groups and rules but no positions,
// which would refer to a text that the user has never seen.
func (p Parser) encodeChecked(name string, groups []rulegroups.Group) ([]byte, error) {
	content, err := rulegroups.Encode(groups)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	err = p.Check(name, content)
	if errors.Is(err, errPeriodBelowLevel) {
		return nil, err
	}
	if err != nil {
		return nil, errors.New(position.ReplaceAllString(err.Error(), "$1"))
	}
	return content, nil
}

// position matches the lines and columns that Prometheus puts before the group of an error.
var position = regexp.MustCompile(`(?:\d+:\d+: )+((?i)group)`)

// WithGroup implements outbound.RuleParser.
func (p Parser) WithGroup(name string, content, group []byte) (edited []byte, groupName string, err error) {
	if err := rulegroups.CheckSize(group); err != nil {
		return nil, "", fmt.Errorf("%s: %w", name, err)
	}
	g, err := rulegroups.DecodeGroup(name, group)
	if err != nil {
		return nil, "", fmt.Errorf("%s: %w", name, err)
	}
	if _, err := p.encodeChecked(name, []rulegroups.Group{g}); err != nil {
		return nil, "", err
	}
	groups, err := rulegroups.Decode(content)
	if err != nil {
		return nil, "", err
	}
	if i := indexOf(groups, g.Name); i >= 0 {
		groups[i] = g
	} else {
		groups = append(groups, g)
	}
	edited, err = rulegroups.Encode(groups)
	return edited, g.Name, err
}

// WithoutGroup implements outbound.RuleParser.
func (p Parser) WithoutGroup(content []byte, group string) ([]byte, error) {
	groups, err := rulegroups.Decode(content)
	i := indexOf(groups, group)
	switch {
	case err != nil:
		return nil, err
	case i < 0:
		return nil, rule.ErrNoGroup
	case len(groups) == 1:
		return nil, nil
	}
	return rulegroups.Encode(slices.Delete(groups, i, i+1))
}

// WithEdit implements outbound.RuleParser.
func (p Parser) WithEdit(name string, content []byte, edit rule.Edit) ([]byte, error) {
	if edit.New != nil {
		if err := p.checkRule(name, content, edit); err != nil {
			return nil, err
		}
	}
	return rulegroups.Apply(content, edit)
}

// ruleNumber matches where an error places a rule that was checked alone, which is not its place in the file.
var ruleNumber = regexp.MustCompile(`(?m)^.*?: group ".*?", rule 1(, ".*?")?: `)

// checkRule checks the new rule of an edit alone, with the labels of its group: the others may be from a release that
// accepted more.
func (p Parser) checkRule(name string, content []byte, edit rule.Edit) error {
	groups, err := rulegroups.Decode(content)
	if err != nil {
		return err
	}
	g := rulegroups.Group{Name: edit.Group}
	if i := indexOf(groups, edit.Group); i >= 0 {
		g = groups[i]
	}
	g.Rules = []rulegroups.Rule{rulegroups.RuleOf(edit.New)}
	if _, err := p.encodeChecked(name, []rulegroups.Group{g}); err != nil {
		return errors.New(ruleNumber.ReplaceAllString(err.Error(), ""))
	}
	return nil
}

func indexOf(groups []rulegroups.Group, name string) int {
	return slices.IndexFunc(groups, func(g rulegroups.Group) bool { return g.Name == name })
}
