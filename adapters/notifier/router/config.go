// Package router routes, groups, inhibits and delivers alerts as an alertmanager.yml says, with Alertmanager's own
// packages.
package router

import (
	"fmt"
	"log/slog"
	"net/url"

	"github.com/prometheus/alertmanager/config"
	"github.com/prometheus/alertmanager/config/receiver"
	"github.com/prometheus/alertmanager/dispatch"
	"github.com/prometheus/alertmanager/notify"
	"github.com/prometheus/alertmanager/template"
)

// Config is a loaded alertmanager.yml. It is immutable.
type Config struct {
	file         *config.Config
	route        *dispatch.Route
	templates    *template.Template
	integrations map[string][]notify.Integration // by receiver
}

// Load reads an alertmanager.yml and its templates. Links in notifications lead to externalURL.
func Load(path string, externalURL *url.URL, logger *slog.Logger) (*Config, error) {
	file, err := config.LoadFile(path)
	if err != nil {
		return nil, err
	}
	templates, err := template.FromGlobs(file.Templates)
	if err != nil {
		return nil, fmt.Errorf("parse templates: %w", err)
	}
	templates.ExternalURL = externalURL
	c := &Config{
		file: file, route: dispatch.NewRoute(file.Route, nil), templates: templates,
		integrations: map[string][]notify.Integration{},
	}
	for _, r := range file.Receivers {
		c.integrations[r.Name], err = receiver.BuildReceiverIntegrations(r, templates, logger)
		if err != nil {
			return nil, fmt.Errorf("build receiver %q: %w", r.Name, err)
		}
	}
	return c, nil
}
