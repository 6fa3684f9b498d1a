package bootstrap

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	prom "github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/application/monitoring"
	"github.com/raftmetrics/raftmetrics/bootstrap/config"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/tests/support/tier"
)

// effect is how an operator learns what became of an option.
type effect string

const (
	works         effect = ""
	leftOut       effect = "prometheus_left_out"
	noTargets     effect = "jobs_without_targets"
	targetDown    effect = "targets_down"
	deliveryFails effect = "notifications_fail"
	beatFails     effect = "heartbeat_fails"
	// These are prometheus_failing on every node, and stop the heartbeat.
	fileFails     = effect(target.PartFile)
	jobFails      = effect(target.PartJob)
	alertingFails = effect(target.PartAlerting)
)

// prometheusOption describes what happens to an option of prometheus.yml. Two more things are checked for each: a node
// that lacks it has another digest, which is prometheus_differs; and an invalid value has the effect of its scope, and
// stops nothing that was running.
type prometheusOption struct {
	valid  string
	with   string // other options that it needs
	effect effect // of the valid value
	// dangling has values that parse but point at nothing. DEAD is an address that responds with 404, LIVE one that
	// works.
	dangling map[string]effect
}

type optionRows map[string]prometheusOption

// optionScope is a mapping in prometheus.yml.
type optionScope struct {
	name    string
	fields  reflect.Type
	file    string // with %s for options of the scope
	wrong   effect
	options optionRows
}

const (
	liveTargets = "static_configs: [{targets: [LIVE]}]"
	relabeling  = "[{action: labeldrop, regex: a}]"
	dropAll     = "[{action: drop}]"
)

var optionScopes = []optionScope{
	{"file", reflect.TypeFor[prom.Config](), "{%s}", fileFails, optionRows{
		"global":              {valid: "{}"},
		"alerting":            {valid: "{}"},
		"scrape_configs":      {valid: "[]"},
		"rule_files":          fileList,
		"scrape_config_files": fileList,
		"runtime":             {valid: "{gogc: 50}", effect: leftOut},
		"storage":             {valid: "{}", effect: leftOut},
		"tracing":             {valid: "{endpoint: DEAD}", effect: leftOut},
		"remote_write":        {valid: "[{url: 'http://DEAD'}]", effect: leftOut},
		"remote_read":         {valid: "[{url: 'http://DEAD'}]", effect: leftOut},
		"otlp":                {valid: "{}"},
	}},
	{"global", reflect.TypeFor[prom.GlobalConfig](), "global: {%s}", fileFails, union(scrapeOptions, optionRows{
		"evaluation_interval":    {valid: "5s"},
		"rule_query_offset":      {valid: "5s"},
		"external_labels":        {valid: "{a: b}", dangling: map[string]effect{"{a: '${NOT_SET_ANYWHERE}'}": leftOut}},
		"query_log_file":         {valid: "log", effect: leftOut},
		"query_max_series":       {valid: "1", effect: leftOut},
		"query_max_samples_read": {valid: "1", effect: leftOut},
		"query_max_duration":     {valid: "1s", effect: leftOut},
	})},
	{
		"job", reflect.TypeFor[prom.ScrapeConfig](),
		"global: {scrape_interval: 500ms}\nscrape_configs: [{job_name: j, %s}]", jobFails,
		union(scrapeOptions, connectionOptions(jobFails, targetDown, noTargets), optionRows{
			"job_name":                           {valid: "j"},
			"honor_labels":                       {valid: "true"},
			"honor_timestamps":                   {valid: "false"},
			"track_timestamps_staleness":         {valid: "true"},
			"params":                             {valid: "{a: [b]}"},
			"fallback_scrape_protocol":           {valid: "PrometheusText0.0.4"},
			"metrics_path":                       {valid: "/a", dangling: map[string]effect{"/gone": targetDown}},
			"enable_compression":                 {valid: "false"},
			"native_histogram_bucket_limit":      {valid: "9"},
			"native_histogram_min_bucket_factor": {valid: "2"},
			"metric_relabel_configs":             {valid: relabeling},
		}),
	},
	{"alerting", reflect.TypeFor[prom.AlertingConfig](), "alerting: {%s}", alertingFails, optionRows{
		"alert_relabel_configs": {valid: relabeling},
		"alertmanagers": {
			valid: "[{static_configs: [{targets: }]}]", dangling: map[string]effect{"[{}]": alertingFails},
		},
	}},
	{
		"alertmanager", reflect.TypeFor[prom.AlertmanagerConfig](),
		"alerting: {alertmanagers: [{%s}]}", alertingFails,
		union(connectionOptions(alertingFails, deliveryFails, alertingFails), optionRows{
			"sigv4":                 {valid: "{region: a}", effect: leftOut},
			"path_prefix":           {valid: "/a", dangling: map[string]effect{"/gone": deliveryFails}},
			"timeout":               {valid: "1s"},
			"api_version":           {valid: "v2", dangling: map[string]effect{"v1": leftOut}},
			"alert_relabel_configs": {valid: relabeling},
		}),
	},
}

var fileList = prometheusOption{
	valid: "[]", dangling: map[string]effect{"[gone.yml]": fileFails, "[gone/*.yml]": leftOut},
}

// scrapeOptions are in global and in jobs.
var scrapeOptions = optionRows{
	"scrape_interval":                    {valid: "20s"},
	"scrape_timeout":                     {valid: "100ms"},
	"scrape_protocols":                   {valid: "[PrometheusProto]"},
	"scrape_failure_log_file":            {valid: "log", effect: leftOut},
	"body_size_limit":                    {valid: "1MB"},
	"sample_limit":                       {valid: "9"},
	"target_limit":                       {valid: "9"},
	"label_limit":                        {valid: "9"},
	"label_name_length_limit":            {valid: "9"},
	"label_value_length_limit":           {valid: "9"},
	"keep_dropped_targets":               {valid: "9"},
	"metric_name_validation_scheme":      {valid: "legacy"},
	"metric_name_escaping_scheme":        {valid: "dots"},
	"scrape_native_histograms":           {valid: "true"},
	"convert_classic_histograms_to_nhcb": {valid: "true"},
	"always_scrape_classic_histograms":   {valid: "true"},
	"extra_scrape_metrics":               {valid: "true"},
}

// connectionOptions are in jobs and in Alertmanagers. The arguments are the effects of a client or discovery that
// fails, of a request that fails, and of finding no target.
func connectionOptions(fails, request, empty effect) optionRows {
	const proxy = "proxy_url: 'http://LIVE'"
	one := func(value string, e effect) map[string]effect { return map[string]effect{value: e} }
	return optionRows{
		"scheme":            {valid: "https", dangling: one("htp", request)},
		"basic_auth":        {valid: "{username: a}", dangling: one("{username: a, password_file: gone}", request)},
		"authorization":     {valid: "{credentials: a}", dangling: one("{credentials_file: gone}", request)},
		"bearer_token":      {valid: "a"},
		"bearer_token_file": {valid: "a", dangling: one("gone", request)},
		"oauth2": {
			valid:    "{client_id: a, token_url: 'http://LIVE'}",
			dangling: one("{client_id: a, client_secret: b, token_url: 'http://DEAD'}", request),
		},
		"tls_config": {
			valid:    "{server_name: a}",
			dangling: map[string]effect{"{ca_file: gone}": fails, "{cert_file: gone, key_file: gone}": fails},
		},
		"follow_redirects":       {valid: "false"},
		"enable_http2":           {valid: "false"},
		"http_headers":           {valid: "{A: {values: [b]}}", dangling: one("{A: {files: [gone]}}", request)},
		"proxy_url":              {valid: "'http://LIVE'", dangling: one("'http://DEAD'", request)},
		"no_proxy":               {valid: "a", with: proxy},
		"proxy_connect_header":   {valid: "{A: [b]}", with: proxy},
		"proxy_from_environment": {valid: "true"},
		"relabel_configs": {valid: relabeling, dangling: map[string]effect{
			dropAll: empty, "[{target_label: __address__, replacement: a/b}]": fails,
		}},
		"static_configs": {valid: "[{targets: []}]", dangling: one("[{targets: [DEAD]}]", request)},
		"file_sd_configs": {valid: "[{files: [a.json]}]", dangling: map[string]effect{
			"[{files: [gone.json]}]": fails, "[{files: [gone/*.json]}]": fails, "[{files: ['*.json']}]": empty,
		}},
		"http_sd_configs": {valid: "[{url: 'http://LIVE'}]", dangling: map[string]effect{
			"[{url: 'http://DEAD'}]": fails, "[{url: 'http://LIVE', tls_config: {ca_file: gone}}]": fails,
		}},
		"dns_sd_configs":        {valid: "[{names: [a]}]"}, // Running it takes a name server.
		"kubernetes_sd_configs": {valid: "[{role: pod}]", effect: fails},
	}
}

func union(tables ...optionRows) optionRows {
	all := optionRows{}
	for _, table := range tables {
		maps.Copy(all, table)
	}
	return all
}

// yamlFields returns the names that a struct of Prometheus' configuration has in a file.
func yamlFields(of reflect.Type) (names []string) {
	for f := range of.Fields() {
		name, flags, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		switch {
		case f.Type == reflect.TypeFor[discovery.Configs]():
			for _, kind := range discovery.RegisteredConfigNames() {
				names = append(names, strings.Replace(kind+"_sd_configs", "static_sd", "static", 1))
			}
		case flags == "inline":
			names = append(names, yamlFields(f.Type)...)
		case f.IsExported():
			names = append(names, name)
		}
	}
	return names
}

// render returns a file in which an option has a value, or in which it is missing if the value is empty.
func (s optionScope) render(name, value string) string {
	var options []string
	if value != "" {
		options = append(options, name+": "+value)
	}
	if with := s.options[name].with; with != "" {
		options = append(options, with)
	}
	isDiscovery := name == "static_configs" || strings.HasSuffix(name, "_sd_configs")
	if _, hasTargets := s.options["static_configs"]; hasTargets && !isDiscovery {
		options = append(options, liveTargets)
	}
	file := s.file
	if name == "job_name" {
		file = strings.Replace(file, "job_name: j, ", "", 1)
	}
	return fmt.Sprintf(file, strings.Join(options, ", "))
}

// TestEveryPrometheusOption checks that no option of prometheus.yml is silently ignored: whether it is missing on one
// node, invalid, or points at nothing.
func TestEveryPrometheusOption(t *testing.T) {
	t.Parallel()
	live := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/gone") {
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(live.Close)
	dead := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(dead.Close)
	addresses := strings.NewReplacer("LIVE", live.Listener.Addr().String(), "DEAD", dead.Listener.Addr().String())
	for _, scope := range optionScopes {
		for _, name := range yamlFields(scope.fields) {
			if _, known := scope.options[name]; !known {
				t.Errorf("the table lacks the option %s of %s", name, scope.name)
			}
		}
		for name, option := range scope.options {
			file := func(value string) string { return addresses.Replace(scope.render(name, value)) }
			t.Run(scope.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				checkOption(t, scope, name, file)
				for value, want := range option.dangling {
					t.Log(file(value))
					awaitEffect(t, map[string]string{monitoring.OptionPrometheus: writeAlone(t, file(value))}, want)
				}
			})
		}
	}
}

// TestEveryMonitoringOption gives the node's own options values that are wrong or point at nothing. The tests of
// ownership have them missing on one node.
func TestEveryMonitoringOption(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	dead := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(dead.Close)
	gone := filepath.Join(t.TempDir(), "gone")
	table := map[string]struct {
		dangling string
		effect   effect
	}{
		monitoring.OptionPrometheus: {gone, fileFails},
		monitoring.OptionWebhook:    {dead.URL, deliveryFails},
		monitoring.OptionTemplate:   {gone, deliveryFails},
		monitoring.OptionHeartbeat:  {dead.URL, beatFails},
	}
	for _, option := range config.Options() {
		if option.Name == "ALERT_LAST_RESORT" || option.Name == "ALERT_TRIAL" { // switches point at nothing
			if _, err := load(map[string]string{option.Name: "maybe"}, nil); err == nil {
				t.Errorf("%s accepts a wrong value", option.Name)
			}
			continue
		}
		row, known := table[option.Name]
		if !known && (strings.HasPrefix(option.Name, "ALERT_") || strings.HasPrefix(option.Name, "PROMETHEUS_")) {
			t.Errorf("the table lacks the option %s", option.Name)
		}
		if !known {
			continue
		}
		t.Run(option.Name, func(t *testing.T) {
			t.Parallel()
			if _, err := load(map[string]string{option.Name: "htp://a"}, nil); err == nil && row.dangling == dead.URL {
				t.Error("a wrong URL is accepted")
			}
			environment := map[string]string{option.Name: row.dangling}
			if option.Name == monitoring.OptionTemplate {
				environment[monitoring.OptionWebhook] = dead.URL
			}
			awaitEffect(t, environment, row.effect)
		})
	}
}

// checkOption parses files in which an option is missing, valid and wrong, one after the other.
func checkOption(t *testing.T, scope optionScope, name string, file func(value string) string) {
	t.Helper()
	source := promconfig.NewSource(filepath.Join(t.TempDir(), "prometheus.yml"), slog.New(slog.DiscardHandler))
	use := func(value string) (*promconfig.Setup, effect) {
		if err := source.Use([]byte(file(value)), nil, nil); err != nil {
			return source.Current(), fileFails
		}
		return source.Current(), effectOf(source.Current().Failures, source.Current())
	}
	option := scope.options[name]
	missing, _ := use("")
	valid, got := use(option.valid)
	if got != option.effect || valid.Digest == missing.Digest {
		t.Errorf("valid: effect %q (%q), want %q and another digest than without it", got, valid.Skipped, option.effect)
	}
	want := scope.wrong
	switch {
	case name == "alerting":
		want = alertingFails
	case name == "scrape_configs":
		want = jobFails
	case name == "sigv4" || scope.name == "file" && option.effect == leftOut: // They are not read.
		want = leftOut
	}
	wrong, got := use("[[wrong]]")
	if got != want {
		t.Errorf("wrong: effect %q (%q), want %q", got, wrong.Skipped, want)
	}
	identified := name != "job_name" // Without its name, a job has no previous version.
	if want != leftOut && identified && wrong.Config.String() != valid.Config.String() {
		t.Errorf("a wrong value changed the configuration from\n%v\nto\n%v", valid.Config, wrong.Config)
	}
}

func effectOf(failures []target.Failure, s *promconfig.Setup) effect {
	switch {
	case len(failures) > 0:
		return effect(failures[len(failures)-1].Part)
	case len(s.Skipped) > 0:
		return leftOut
	}
	return works
}

// writeAlone returns the path of a prometheus.yml in a folder of its own.
func writeAlone(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "prometheus.yml")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// awaitEffect runs a node with options until it shows an effect.
func awaitEffect(t *testing.T, options map[string]string, want effect) {
	t.Helper()
	options["STORAGE"], options["SHARDS"] = "memory", "1"
	n := newNode(t, options)
	err := during(t, n, func() {
		var got effect
		for deadline := time.After(30 * time.Second); got != want; got = observeEffect(t, n) {
			select {
			case <-deadline:
				t.Errorf("effect %q, want %q", got, want)
				return
			case <-time.After(50 * time.Millisecond):
			}
		}
	})
	if err != nil {
		t.Error(err)
	}
}

// observeEffect runs the checks of /health, without the time that they wait before they raise a problem.
func observeEffect(t *testing.T, n *Node) effect {
	t.Helper()
	m := n.member.Load()
	if m == nil {
		return works
	}
	if _, stopsHeartbeat := target.Uncovered(m.monitoring.inspector.ClusterFailures()); stopsHeartbeat &&
		m.monitoring.inspector.ConfigurationFails() != "" {
		return effectOf(m.monitoring.inspector.Failures(), nil)
	}
	if sending := m.monitoring.notifying; sending.managers.Count() > 0 || n.config.AlertHeartbeat != "" ||
		n.webhook != nil {
		doRequest(t, n, http.MethodPut, "/rules/r",
			"groups: [{name: g, interval: 1s, rules: [{alert: A, expr: vector(1)}]}]")
	}
	var found effect
	shown := []effect{leftOut, noTargets, targetDown, deliveryFails, beatFails}
	for _, check := range n.checks() {
		code := effect(check.Code)
		if slices.Contains(shown, code) && check.Find() != "" {
			found = cmp.Or(found, code)
		}
	}
	return found
}
