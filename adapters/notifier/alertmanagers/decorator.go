package alertmanagers

import (
	"maps"
	"net/url"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.AlertDecorator = Decorator{}

// Decorator adds to alerts what Prometheus adds before it sends them.
type Decorator struct {
	Source      *promconfig.Source // nil without PROMETHEUS_CONFIG
	ExternalURL string
}

// Labels implements outbound.AlertDecorator.
func (d Decorator) Labels(own map[string]string) (map[string]string, bool) {
	if d.Source == nil {
		return own, true
	}
	c := d.Source.Current().Config
	all := make(map[string]string, len(own))
	maps.Copy(all, own)
	c.GlobalConfig.ExternalLabels.Range(func(l labels.Label) {
		if all[l.Name] == "" {
			all[l.Name] = l.Value
		}
	})
	if apply := relabeling(c.AlertingConfig.AlertRelabelConfigs); apply != nil {
		return apply(all)
	}
	return all, true
}

// GeneratorURL implements outbound.AlertDecorator.
func (d Decorator) GeneratorURL(expression string) string {
	return d.ExternalURL + "/graph?g0.expr=" + url.QueryEscape(expression) + "&g0.tab=1"
}
