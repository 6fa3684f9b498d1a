package compare

import (
	"context"
	"fmt"

	"github.com/prometheus/prometheus/model/labels"
	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
)

// compareConfigs compares what changes the labels of alerts as they are sent, which the API of rules does not show.
func (r *round) compareConfigs(ctx context.Context) error {
	theirs, err := r.theirs.alertSettings(ctx)
	if err != nil { // Proxies often hide the configuration.
		r.addKnown(Difference{
			Kind: "config", Subject: "external_labels and alert_relabel_configs", Prometheus: "error",
			Explanation: "not compared: " + err.Error(),
		})
		return ctx.Err()
	}
	ours, err := r.ours.alertSettings(ctx)
	for _, key := range keysOf(theirs, ours) {
		r.add(Difference{
			Kind: "config", Subject: key, Prometheus: theirs[key], Cluster: ours[key],
			Explanation: "routes, silences and receivers would see other labels",
		})
	}
	return err
}

// alertSettings returns those settings in one format, whichever version has printed them.
func (s *server) alertSettings(ctx context.Context) (map[string]string, error) {
	var data struct{ YAML string }
	if err := s.fetch(ctx, client.Request{Path: "status/config"}, &data); err != nil {
		return nil, err
	}
	type alerting struct {
		Steps         []map[string]any `yaml:"alert_relabel_configs"`
		Alertmanagers []alerting
	}
	var config struct {
		Global struct {
			Labels map[string]string `yaml:"external_labels"`
		}
		Alerting alerting
	}
	if err := yaml.Unmarshal([]byte(data.YAML), &config); err != nil {
		return nil, fmt.Errorf("parse the configuration: %w", err)
	}
	steps := config.Alerting.Steps
	for _, one := range config.Alerting.Alertmanagers {
		steps = append(steps, one.Steps...)
	}
	omitted := map[string]string{"regex": "(.*)"} // by some versions, as are other fields if empty
	var printed []string
	for _, step := range steps {
		fields := map[string]string{}
		for key, value := range step {
			if value != nil && value != omitted[key] {
				fields[key] = fmt.Sprint(value)
			}
		}
		printed = append(printed, labels.FromMap(fields).String())
	}
	return map[string]string{
		"external_labels": labels.FromMap(config.Global.Labels).String(), "alert_relabel_configs": fmt.Sprint(printed),
	}, nil
}
