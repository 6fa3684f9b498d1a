package rulegroups

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"
)

// wrapper is a PrometheusRule, a list of them, or a rule file of Mimir.
type wrapper struct {
	APIVersion string    `yaml:"apiVersion"`
	Kind       string    `yaml:"kind"`
	Metadata   yaml.Node `yaml:"metadata"`
	Status     yaml.Node `yaml:"status"`
	Spec       struct {
		Groups []foreignGroup `yaml:"groups"`
	} `yaml:"spec"`
	Items []wrapper `yaml:"items"`

	Namespace string         `yaml:"namespace"`
	Groups    []foreignGroup `yaml:"groups"`
}

// IsWrapped reports whether text begins with a Kubernetes object, or has Mimir's fields for a namespace or for
// alignment.
func IsWrapped(text []byte) bool {
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var first *struct{ Kind, Namespace, Groups yaml.Node }
		if decoder.Decode(&first) != nil {
			return false
		}
		if first != nil {
			return !first.Kind.IsZero() || !first.Namespace.IsZero() || mentionsAlignment(&first.Groups)
		}
	}
}

func mentionsAlignment(groups *yaml.Node) bool {
	type group struct {
		Aligned yaml.Node `yaml:"align_evaluation_time_on_interval"`
	}
	var all []group
	return groups.Decode(&all) == nil && slices.ContainsFunc(all, func(g group) bool { return !g.Aligned.IsZero() })
}

// Unwrap returns the groups of all documents of a text for which IsWrapped holds. It drops their names and namespaces.
// file is the name under which they will be evaluated.
func Unwrap(file string, text []byte) (groups []Group, _ error) {
	documents, err := decodeAll[wrapper](text)
	if err != nil {
		return nil, fmt.Errorf("expected a PrometheusRule, or a rule file of Mimir: %w", err)
	}
	for _, w := range documents {
		if groups, err = w.appendGroups(file, groups); err != nil {
			return nil, err
		}
	}
	return groups, nil
}

func (w *wrapper) appendGroups(file string, groups []Group) (_ []Group, err error) {
	own := w.Groups
	switch w.Kind {
	case "":
		if len(w.Spec.Groups)+len(w.Items) > 0 {
			return nil, errors.New("an object has no kind; expected PrometheusRule")
		}
	case "PrometheusRule":
		if len(w.Groups)+len(w.Items) > 0 {
			return nil, errors.New("a PrometheusRule has its groups in spec")
		}
		own = w.Spec.Groups
	case "List", "PrometheusRuleList":
		for i := range w.Items {
			if groups, err = w.Items[i].appendGroups(file, groups); err != nil {
				return nil, err
			}
		}
	default:
		return nil, fmt.Errorf("an object has the kind %.100q; expected PrometheusRule", w.Kind)
	}
	for i := range own {
		g, err := own[i].plain(file)
		if err != nil {
			return nil, err
		}
		groups = append(groups, g)
	}
	return groups, nil
}
