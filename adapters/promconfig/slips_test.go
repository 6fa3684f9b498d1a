package promconfig

import (
	"fmt"
	"strings"
	"testing"
)

const sound = `global:
  scrape_interval: 15s
scrape_config_files: [jobs.yml]
storage:
  tsdb: {out_of_order_time_window: 1h}
alerting:
  alertmanagers:
  - static_configs: [{targets: ["a:1"]}]
scrape_configs:
- job_name: a
- job_name: b
  static_configs:
  - targets: ["b:1"]
    labels:
      env: prod
rule_files: [r*.yml]
`

func TestSlipsChangeNothing(t *testing.T) {
	t.Parallel()
	const included = "scrape_configs: [{job_name: c, metrics_path: /c}]"
	f := func(right, wrong, want string) {
		t.Helper()
		apply := func(s *Source, dir, text string) error {
			write(t, dir, "jobs.yml", strings.Replace(included, right, text, 1))
			return use(t, s, dir, strings.Replace(sound, right, text, 1))
		}
		s, dir := open(t)
		if err := apply(s, dir, right); err != nil || len(s.Failures()) > 0 {
			t.Fatal(err, s.Failures())
		}
		before := s.Current()
		if err := apply(s, dir, wrong); !strings.Contains(fmt.Sprint(err), want) || s.Current() != before {
			t.Errorf("%q at a reload: %v, want %q and no change", wrong, err, want)
		}
		s, dir = open(t)
		if err := apply(s, dir, wrong); err != nil || len(s.JobNames()) == 0 || len(s.Failures()) == 0 ||
			!strings.Contains(fmt.Sprint(s.Current().Err), want) {
			t.Errorf("%q at a start: %v, jobs %q, failures %v", wrong, err, s.JobNames(), s.Failures())
		}
	}
	f("scrape_config_files", "  scrape_config_files", "prometheus.yml: line 3: scrape_config_files")
	f("rule_files", "  rule_files", "line 16: rule_files")
	f("rule_files", "      rule_files", "line 16: rule_files")
	f("alerting:\n  alertmanagers", "  alertmanagers", "line 6: alertmanagers")
	f("rule_files", "x-defaults:\n  scheme: http\n  rule_files", "line 18: rule_files")
	f("alertmanagers", "alertmanager", "did you mean alertmanagers?")
	f("scrape_configs:\n", "scrape_config:\n", "line 9")
	f("alerting", "alert", "did you mean alerting?")
	f("alerting", "alerts", "did you mean alerting?")
	f("rule_files", "rules", "did you mean rule_files?")
	f("  static_configs:\n", "  static:\n", "did you mean static_configs?")
	f("  static_configs:\n", "  fiel_sd_configs:\n", "did you mean file_sd_configs?")
	f("scrape_interval", "scrapeInterval", "line 2")
	f("  tsdb", "- tsdb", "line 5: storage is not a list")
	f("rule_files", "runtime:\n- gogc: 200\nrule_files", "line 17: runtime is not a list")
	f("labels", "lables", "line 14")
	f("    labels", "  labels", "line 14")
	f("- job_name: b", "  job_name: b", "line 11")
	f("  static_configs:\n", "- static_configs:\n", "line 12")
	f("metrics_path", "metric_path", "jobs.yml: line 1")
	f("/c}]", "/c}]\nrule_files: []", "jobs.yml: line 2")
}

func TestForeignKeysKeepLoading(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	text.WriteString("x-global: {}\nx-old: {rule_files: []}\ndefaults: {scheme: http}\n" +
		"scrape: &s {scheme: http}\nrelabel: {none: &r []}\n" +
		"global: {relabel_configs: [], metric_relabel_configs: []}\n" +
		"scrape_configs:\n- job_name: a\n  static_configs: [{targets: ['a:1']}]\n")
	for key := range strings.FieldsSeq(`headers disable_compression disable_keepalive stream_parse scrape_offset
		scrape_align_interval series_limit no_stale_markers max_scrape_size relabel_debug metric_relabel_debug
		proxy_authorization proxy_basic_auth proxy_bearer_token proxy_bearer_token_file proxy_oauth2 proxy_tls_config
		proxy_headers scrape_classic_histograms`) {
		text.WriteString("  " + key + ": 1\n")
	}
	s, dir := open(t)
	for range 2 {
		if err := use(t, s, dir, text.String()); err != nil || len(s.Failures()) > 0 || len(s.JobNames()) != 1 {
			t.Errorf("%v, failures %v, jobs %q", err, s.Failures(), s.JobNames())
		}
	}
}

func TestUnsupportedDiscoveryIsNoSlip(t *testing.T) {
	t.Parallel()
	for kind := range strings.FieldsSeq("aws azure ec2 gce kuma nerve nomad oci uyuni vultr") {
		if advice := slipIn(nil, kind+"_sd_configs"); advice != "" {
			t.Error(kind + advice)
		}
	}
}
