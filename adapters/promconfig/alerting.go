package promconfig

import (
	"errors"
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/targetgroup"
	"go.yaml.in/yaml/v2"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

var alertingSection = subject{part: target.PartAlerting}

// addAlerting adds the alerting section. If part of it is invalid, the previous section stays in use; without one, the
// valid entries are used.
func (r *reader) addAlerting(section *node) {
	if section == nil || isNull(section) {
		return
	}
	alerting, err := r.alerting(section)
	if err != nil {
		r.setup.Err = errors.Join(r.setup.Err, err)
		r.setup.Failures = append(r.setup.Failures, target.NewFailure(target.PartAlerting, "", "%v", err))
		previous := r.previous.Config.AlertingConfig
		if len(previous.AlertmanagerConfigs)+len(previous.AlertRelabelConfigs) > 0 {
			alerting = previous
		}
	}
	r.setup.Config.AlertingConfig = alerting
}

// alerting returns the valid part of the section, and the errors of the rest. Invalid alert_relabel_configs invalidate
// all of it, because the Alertmanagers would receive other alerts than intended.
func (r *reader) alerting(section *node) (alerting config.AlertingConfig, invalid error) {
	var entries []*node
	if list := child(section, "alertmanagers"); list != nil && isList(list) {
		entries, list.Content = list.Content, nil
	}
	scheme := r.setup.Config.GlobalConfig.MetricNameValidationScheme
	err := r.decode(alertingSection, section, func(text []byte) error {
		if err := yaml.UnmarshalStrict(text, &alerting); err != nil {
			return err
		}
		return alerting.Validate(scheme)
	})
	if err != nil {
		return config.AlertingConfig{}, fmt.Errorf("alerting, line %d: %w", section.Line, err)
	}
	for _, n := range entries {
		entry, err := r.alertmanager(n)
		if err != nil {
			invalid = errors.Join(invalid, fmt.Errorf("alertmanagers, line %d: %w", n.Line, err))
			continue
		}
		alerting.AlertmanagerConfigs = append(alerting.AlertmanagerConfigs, entry)
	}
	alerting.SetDirectory(r.dir)
	return alerting, invalid
}

func (r *reader) alertmanager(n *node) (*config.AlertmanagerConfig, error) {
	if isNull(n) {
		return nil, errors.New("the entry is empty")
	}
	if stringOf(n, "api_version") == string(config.AlertmanagerAPIVersionV1) {
		_, line := take(n, "api_version")
		r.skipf("line %d: api_version v1 is not supported; alerts are sent with v2", line)
	}
	if value, line := take(n, "sigv4"); value != nil {
		r.skipf("line %d: sigv4 is not supported; alerts are sent unsigned", line)
	}
	entry := &config.AlertmanagerConfig{}
	err := r.decode(alertingSection, n, func(text []byte) error { return yaml.UnmarshalStrict(text, entry) })
	if err != nil {
		return nil, err
	}
	if len(entry.ServiceDiscoveryConfigs) == 0 && child(n, "static_configs") == nil {
		return nil, errors.New("the entry has no supported discovery")
	}
	return entry, entry.Validate(r.setup.Config.GlobalConfig.MetricNameValidationScheme)
}

// WantsAlertmanager reports whether alerts are meant to reach an Alertmanager. They are not if alerting lists only
// empty static targets, as Prometheus' stock file does.
func (s *Setup) WantsAlertmanager() bool {
	for _, entry := range s.Config.AlertingConfig.AlertmanagerConfigs {
		if WantsTargets(entry.ServiceDiscoveryConfigs) {
			return true
		}
	}
	return slices.ContainsFunc(s.Failures, func(f target.Failure) bool { return f.Part == target.PartAlerting })
}

// WantsTargets reports whether discoveries contain anything other than empty lists of static targets.
func WantsTargets(discoveries discovery.Configs) bool {
	return slices.ContainsFunc(discoveries, func(c discovery.Config) bool {
		groups, static := c.(discovery.StaticConfig)
		return !static || slices.ContainsFunc(groups, func(g *targetgroup.Group) bool { return len(g.Targets) > 0 })
	})
}
