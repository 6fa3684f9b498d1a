package alertmanagers

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"time"

	commonconfig "github.com/prometheus/common/config"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/targetgroup"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/relabel"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig/finder"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// pathLabel is the label by which relabel_configs see and set the path of the API.
const pathLabel = "__alerts_path__"

// clientRetry is the time between two attempts to build the client of an entry, as when its ca_file is missing.
const clientRetry = 5 * time.Second

// Run sends to the Alertmanagers that the configuration names, until ctx ends. A nil source names none.
func (s *Sender) Run(ctx context.Context, source *promconfig.Source, logger *slog.Logger) error {
	if source == nil {
		s.Use(nil) //nolint:contextcheck // starts no send loop
		<-ctx.Done()
		return nil
	}
	defer s.Stop() //nolint:contextcheck // Stop ends the send loops
	discoveries, err := finder.New(logger)
	if err != nil {
		return fmt.Errorf("find Alertmanagers: %w", err)
	}
	defer discoveries.Close()
	for ctx.Err() == nil {
		changed := source.Changed()
		s.applySetup(ctx, source.Current(), discoveries, changed, logger)
	}
	return nil
}

// applySetup sends to the Alertmanagers of one setup, until ctx ends or changed is closed.
func (s *Sender) applySetup(
	ctx context.Context, current *promconfig.Setup, discoveries *finder.Finder, changed <-chan struct{},
	logger *slog.Logger,
) {
	sets, where := []*serverSet{}, map[string]discovery.Configs{}
	for i, c := range current.Config.AlertingConfig.AlertmanagerConfigs {
		one := &serverSet{name: fmt.Sprintf("entry %d of alertmanagers", i+1), config: c, logger: logger}
		sets, where[one.name] = append(sets, one), c.ServiceDiscoveryConfigs
	}
	discoveries.Use(ctx, where)
	discoveries.SetReloads(current.Reloads)
	s.expect(current.WantsAlertmanager())
	var groups map[string][]*targetgroup.Group // nil until a discovery has a result
	for {
		var (
			servers  []Server
			failures []target.Failure
			retry    <-chan time.Time
		)
		failed := discoveries.Failures()
		for _, one := range sets {
			found, err := one.servers(groups[one.name])
			servers = append(servers, found...)
			if err = cmp.Or(err, failed[one.name]); err != nil {
				failures = append(failures, target.NewFailure(target.PartAlerting, "", "%s: %v", one.name, err))
			}
			if one.client == nil {
				retry = time.After(clientRetry)
			}
		}
		if groups != nil || discoveries.IsEmpty() {
			s.Use(servers) //nolint:contextcheck // Stop ends the send loops
		}
		s.setFailures(failures)
		select {
		case <-ctx.Done():
			return
		case <-changed:
			return
		case <-retry:
		case <-discoveries.Updates():
			groups = discoveries.Groups()
		}
	}
}

// serverSet holds the Alertmanagers of one entry of the configuration.
type serverSet struct {
	name   string
	config *config.AlertmanagerConfig
	logger *slog.Logger
	client *http.Client // nil until it can be built
}

// servers returns the usable Alertmanagers among the discovered ones, and why the first of the others is not usable.
func (s *serverSet) servers(groups []*targetgroup.Group) (servers []Server, failure error) {
	if s.client == nil {
		client, err := commonconfig.NewClientFromConfig(s.config.HTTPClientConfig, "alertmanager")
		if err != nil {
			return nil, err
		}
		s.client = client
	}
	for _, group := range groups {
		for _, found := range group.Targets {
			address, err := s.locate(found, group.Labels)
			failure = cmp.Or(failure, err)
			if address != nil {
				servers = append(servers, Server{
					URL: address, Client: s.client, Timeout: time.Duration(s.config.Timeout),
					Relabel: relabeling(s.config.AlertRelabelConfigs), Logger: s.logger,
				})
			}
		}
	}
	return servers, failure
}

// locate returns the address of a target, or nil if relabel_configs drop it.
func (s *serverSet) locate(own, common model.LabelSet) (*url.URL, error) {
	b := labels.NewBuilder(labels.EmptyLabels())
	b.Set(model.SchemeLabel, s.config.Scheme)
	b.Set(pathLabel, path.Join("/", s.config.PathPrefix, "api", string(s.config.APIVersion), "alerts"))
	for _, from := range []model.LabelSet{common, own} {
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
	address := &url.URL{Scheme: b.Get(model.SchemeLabel), Host: host, Path: b.Get(pathLabel)}
	if _, err := url.Parse(address.String()); err != nil {
		return nil, err
	}
	return address, nil
}

// relabeling returns a function that applies alert_relabel_configs, or nil if there are none.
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
