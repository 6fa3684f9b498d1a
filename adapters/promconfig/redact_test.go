package promconfig_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/config"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
)

func TestRedacted(t *testing.T) {
	const file = `
global: {scrape_interval: 7s, external_labels: {region: eu}}
remote_write: [{url: "http://localhost/hunter2"}]
alerting:
  alertmanagers: [{basic_auth: {username: u, password: hunter2}, static_configs: [{targets: ["localhost:9093"]}]}]
scrape_configs:
- job_name: a
  authorization: {credentials: hunter2}
  proxy_url: http://u:hunter2@localhost:3128/?token=hunter2
  proxy_connect_header: {X-Key: [hunter2]}
  http_headers: {X-Api-Key: {values: [hunter2], secrets: [hunter2]}, x-auth-params: {values: [hunter2]}}
  params: {module: [http_2xx], api_key: [hunter2], pwd: ["4711"], target: ["u:hunter2@localhost"]}
  http_sd_configs: [{url: "http://u:hunter2@localhost/sd?token=hunter2"}]
  static_configs:
  - targets: ["u:hunter2@localhost:5432", "https://u:hunter2@localhost/"]
    labels: {__param_token: hunter2, team: shop, values: kept}
  relabel_configs:
  - {target_label: __param_password, replacement: hunter2}
  - {target_label: __address__, replacement: "localhost:9115"}
- job_name: b
  oauth2:
    client_id: c
    client_secret: hunter2
    token_url: http://u:hunter2@localhost
    endpoint_params: {password: hunter2}
`
	logger := slog.New(slog.DiscardHandler)
	source := promconfig.NewSource("prometheus.yml", logger)
	if err := source.Use([]byte(file), nil, nil); err != nil || len(source.Failures()) > 0 {
		t.Fatal(err, source.Failures())
	}
	text, err := source.Current().Redacted()
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range []string{"hunter2", "4711", "remote_write", "runtime", "storage"} {
		if strings.Contains(text, part) {
			t.Errorf("%s is shown in\n%s", part, text)
		}
	}
	for _, part := range []string{
		"scrape_interval: 7s", "region: eu", "http_2xx", "team: shop", "values: kept", ":9115", ":9093",
	} {
		if !strings.Contains(text, part) {
			t.Errorf("%s is missing in\n%s", part, text)
		}
	}
	if _, err := config.Load(text, logger); err != nil {
		t.Errorf("Prometheus cannot load the result: %v", err)
	}
	if again := source.Current().Config.ScrapeConfigs[0].Params.Get("api_key"); again != "hunter2" {
		t.Errorf("the job now sends %q", again)
	}
}
