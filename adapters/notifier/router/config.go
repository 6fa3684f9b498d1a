package router

import (
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/alertmanager/config"
	"github.com/prometheus/alertmanager/config/receiver"
	"github.com/prometheus/alertmanager/dispatch"
	"github.com/prometheus/alertmanager/featurecontrol"
	"github.com/prometheus/alertmanager/inhibit"
	"github.com/prometheus/alertmanager/matcher/compat"
	"github.com/prometheus/alertmanager/notify"
	"github.com/prometheus/alertmanager/pkg/labels"
	"github.com/prometheus/alertmanager/template"
	"github.com/prometheus/alertmanager/timeinterval"
	"github.com/prometheus/common/model"
	"go.yaml.in/yaml/v2"

	"github.com/raftmetrics/raftmetrics/adapters/format/yamlhint"
	"github.com/raftmetrics/raftmetrics/adapters/format/yamllimit"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
)

// loadedConfig is an alertmanager.yml that is ready for use. It is immutable, except for abandoned.
type loadedConfig struct {
	file         *config.Config
	route        *dispatch.Route
	inhibitRules []*inhibit.InhibitRule
	templates    *template.Template
	intervals    *timeinterval.Intervener
	integrations map[string][]notify.Integration // by receiver; only those that a route uses
	public       routing.Config
	digest       string
	placeholders string // describes the secrets with ${NAME}
	redirects    redirectSettings
	trial        bool
	abandoned    sync.Map // an *atomic.Int64 for each integration, by its description
}

// useDefaultMatcherSyntax selects what Alertmanager accepts without feature flags. The setting is global.
var useDefaultMatcherSyntax = sync.OnceFunc(func() {
	compat.InitFromFlags(slog.New(slog.DiscardHandler), featurecontrol.NoopFlags{})
})

// defaultConfig groups alerts for the API while no file is loaded.
var defaultConfig = sync.OnceValue(func() *loadedConfig {
	file, err := config.Load("{route: {receiver: default, group_by: [alertname]}, receivers: [{name: default}]}")
	if err != nil {
		panic(fmt.Sprintf("the default routing configuration is invalid: %v", err))
	}
	return newLoadedConfig(file)
})

func newLoadedConfig(file *config.Config) *loadedConfig {
	intervals := map[string][]timeinterval.TimeInterval{}
	for _, i := range file.MuteTimeIntervals {
		intervals[i.Name] = i.TimeIntervals
	}
	for _, i := range file.TimeIntervals {
		intervals[i.Name] = i.TimeIntervals
	}
	var inhibitRules []*inhibit.InhibitRule
	for _, r := range file.InhibitRules {
		inhibitRules = append(inhibitRules, inhibit.NewInhibitRule(r))
	}
	return &loadedConfig{
		file: file, route: dispatch.NewRoute(file.Route, nil), intervals: timeinterval.NewIntervener(intervals),
		integrations: map[string][]notify.Integration{}, public: publicPart(file), inhibitRules: inhibitRules,
	}
}

// loadConfig reads an alertmanager.yml and its templates. Links in notifications lead to externalURL.
func loadConfig(path string, externalURL *url.URL, keys SNSKeys, logger *slog.Logger) (_ *loadedConfig, err error) {
	defer func() { // a file must not end the process, whatever Alertmanager's parser makes of it
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the file cannot be loaded: %v", cause)
		}
	}()
	useDefaultMatcherSyntax()
	content, _ := os.ReadFile(path) // LoadFile reports the error
	if err := yamllimit.Check(content, yamllimit.ValuesMax); err != nil {
		return nil, err
	}
	placeholders := strings.Join(yamlhint.Placeholders(content), "; ")
	file, err := config.LoadFile(path)
	if err != nil && placeholders != "" {
		err = fmt.Errorf("%w; %s", err, placeholders)
	}
	if err != nil {
		return nil, yamlhint.Add(err, content)
	}
	c := newLoadedConfig(file)
	c.placeholders = placeholders
	c.redirects = parseRedirectSettings(content)
	c.public.BoundMatchers = c.boundMatchers()
	c.templates, err = template.FromGlobs(file.Templates)
	if err != nil {
		return nil, fmt.Errorf("parse templates: %w", err)
	}
	c.templates.ExternalURL = externalURL
	used := map[string]bool{}
	c.route.Walk(func(r *dispatch.Route) { used[r.RouteOpts.Receiver] = true })
	for _, r := range file.Receivers {
		if !used[r.Name] {
			continue
		}
		c.integrations[r.Name], err = receiver.BuildReceiverIntegrations(withSNSKeys(r, keys), c.templates, logger)
		if err != nil {
			return nil, fmt.Errorf("build receiver %q: %w", r.Name, err)
		}
		if len(c.integrations[r.Name]) == 0 {
			c.public.EmptyReceivers = append(c.public.EmptyReceivers, r.Name)
		}
	}
	if !reflect.ValueOf(file.TracingConfig).IsZero() || !reflect.ValueOf(file.EventRecorder).IsZero() {
		logger.Warn("the sections tracing and event_recorder of ALERTMANAGER_CONFIG have no effect")
	}
	return c, nil
}

// boundMatchers lists the matchers that may be outdated. They are reported instead of rewritten, because a route's
// matchers are part of the group keys by which pagers identify incidents.
func (c *loadedConfig) boundMatchers() (found []routing.BoundMatchers) {
	add := func(owner string, matchers labels.Matchers) {
		var texts []string
		for _, m := range matchers {
			if m.Name != model.BucketLabel && m.Name != model.QuantileLabel {
				continue
			}
			texts = append(texts, fmt.Sprintf("%s%s%q", m.Name, m.Type, m.Value))
			if m.Matches("") { // A selector needs a matcher that does not.
				texts = append(texts, m.Name+`!=""`)
			}
		}
		if len(texts) > 0 {
			found = append(found, routing.BoundMatchers{Owner: owner, Selector: "{" + strings.Join(texts, ",") + "}"})
		}
	}
	c.route.Walk(func(r *dispatch.Route) { add("the route to "+r.RouteOpts.Receiver, r.Matchers) })
	for i, r := range c.inhibitRules {
		add(fmt.Sprintf("the source of inhibition rule %d", i+1), r.SourceMatchers)
		add(fmt.Sprintf("the target of inhibition rule %d", i+1), r.TargetMatchers)
	}
	return found
}

// publicPart copies the sections that hold no secret. Alertmanager's own masking is not enough: it shows credentials in
// plain URLs, headers and custom fields.
func publicPart(file *config.Config) routing.Config {
	shown := config.Config{
		Route: file.Route, InhibitRules: file.InhibitRules,
		MuteTimeIntervals: file.MuteTimeIntervals, TimeIntervals: file.TimeIntervals,
	}
	public := routing.Config{ResolveTimeout: time.Duration(file.Global.ResolveTimeout), Version: moduleVersion()}
	for _, r := range file.Receivers {
		shown.Receivers = append(shown.Receivers, config.Receiver{Name: r.Name})
		public.Receivers = append(public.Receivers, routing.Receiver{Name: r.Name, Labels: r.Labels})
	}
	public.YAML = shown.String()
	return public
}

// moduleVersion returns the version of Alertmanager's packages in this binary, or "" if it does not say.
func moduleVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range info.Deps {
			if module.Path == "github.com/prometheus/alertmanager" {
				return strings.TrimPrefix(module.Version, "v")
			}
		}
	}
	return ""
}

// TemplateFiles returns the files that match the section templates of an alertmanager.yml at path with this content.
// Errors are left to Source.Load.
func TemplateFiles(path string, content []byte) (paths []string) {
	if yamllimit.Check(content, yamllimit.ValuesMax) != nil {
		return nil
	}
	var file struct{ Templates []string }
	_ = yaml.Unmarshal(content, &file)
	for _, pattern := range file.Templates {
		if !filepath.IsAbs(pattern) {
			pattern = filepath.Join(filepath.Dir(path), pattern)
		}
		matches, _ := filepath.Glob(pattern)
		paths = append(paths, matches...)
	}
	return paths
}
