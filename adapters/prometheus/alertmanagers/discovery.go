package alertmanagers

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"time"

	promconfig "github.com/prometheus/common/config"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/targetgroup"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/relabel"

	"github.com/raftmetrics/raftmetrics/adapters/prometheus/finder"
	"github.com/raftmetrics/raftmetrics/adapters/prometheus/setup"
)

// pathLabel is the label by which relabel_configs see and set the path of the API.
const pathLabel = "__alerts_path__"

// Run sends to the Alertmanagers that the configuration names, until ctx ends.
func (s *Sender) Run(ctx context.Context, source *setup.Source, logger *slog.Logger) error {
	defer s.Stop() //nolint:contextcheck // feeds end by Stop
	servers, err := finder.New(logger)
	if err != nil {
		return fmt.Errorf("find Alertmanagers: %w", err)
	}
	defer servers.Close()
	var sets map[string]*set
	for {
		changed := source.Changed()
		sets = newSets(source.Current().Config, logger)
		where := make(map[string]discovery.Configs, len(sets))
		for key, one := range sets {
			where[key] = one.config.ServiceDiscoveryConfigs
		}
		if err := servers.Use(ctx, where); err != nil {
			logger.Error("cannot find Alertmanagers", "err", err)
		}
		if servers.IsEmpty() {
			s.Use(nil) //nolint:contextcheck // likewise
		}
		for same := true; same; {
			select {
			case <-ctx.Done():
				return nil
			case <-changed:
				same = false
			case <-servers.News():
				s.Use(found(sets, servers.Groups(), logger)) //nolint:contextcheck // likewise
			}
		}
	}
}

// set are the Alertmanagers of one entry of the configuration.
type set struct {
	config *config.AlertmanagerConfig
	client *http.Client
}

func newSets(c *config.Config, logger *slog.Logger) map[string]*set {
	sets := map[string]*set{}
	for key, one := range c.AlertingConfig.AlertmanagerConfigs.ToMap() {
		client, err := promconfig.NewClientFromConfig(one.HTTPClientConfig, "alertmanager")
		if err != nil {
			logger.Error("an entry of alertmanagers cannot be used", "entry", key, "err", err)
			continue
		}
		sets[key] = &set{config: one, client: client}
	}
	return sets
}

// found returns the Alertmanagers of all sets.
func found(sets map[string]*set, groups map[string][]*targetgroup.Group, logger *slog.Logger) (servers []Server) {
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		one := sets[key]
		if one == nil {
			continue // of the configuration before
		}
		for _, group := range groups[key] {
			for _, target := range group.Targets {
				address, err := one.locate(target, group.Labels)
				if err != nil {
					logger.Error("an Alertmanager cannot be used", "entry", key, "err", err)
				}
				if address != nil {
					servers = append(servers, Server{URL: address, Client: one.client, Timeout: time.Duration(one.config.Timeout), Relabel: relabeling(one.config.AlertRelabelConfigs)})
				}
			}
		}
	}
	return servers
}

// locate returns the address of a target, or nil if relabel_configs drop it.
func (s *set) locate(target, common model.LabelSet) (*url.URL, error) {
	b := labels.NewBuilder(labels.EmptyLabels())
	b.Set(model.SchemeLabel, s.config.Scheme)
	b.Set(pathLabel, path.Join("/", s.config.PathPrefix, "api", string(s.config.APIVersion), "alerts"))
	for _, from := range []model.LabelSet{common, target} {
		for name, value := range from {
			b.Set(string(name), string(value))
		}
	}
	if !relabel.ProcessBuilder(b, s.config.RelabelConfigs...) {
		return nil, nil
	}
	host := b.Get(model.AddressLabel)
	if err := config.CheckTargetAddress(model.LabelValue(host)); err != nil {
		return nil, err
	}
	return &url.URL{Scheme: b.Get(model.SchemeLabel), Host: host, Path: b.Get(pathLabel)}, nil
}

// relabeling returns what alert_relabel_configs do, nil if there are none.
func relabeling(rules []*relabel.Config) Relabel {
	if len(rules) == 0 {
		return nil
	}
	return func(of map[string]string) (map[string]string, bool) {
		b := labels.NewBuilder(labels.FromMap(of))
		keep := relabel.ProcessBuilder(b, rules...)
		return b.Labels().Map(), keep
	}
}

// Complete returns the labels of an alert with external_labels, after alert_relabel_configs, or false if nobody is to get it.
func Complete(c *config.Config, of map[string]string) (map[string]string, bool) {
	all := maps.Clone(of)
	if all == nil {
		all = map[string]string{}
	}
	c.GlobalConfig.ExternalLabels.Range(func(l labels.Label) {
		if all[l.Name] == "" {
			all[l.Name] = l.Value
		}
	})
	if change := relabeling(c.AlertingConfig.AlertRelabelConfigs); change != nil {
		return change(all)
	}
	return all, true
}
