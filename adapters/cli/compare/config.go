package compare

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
)

var (
	// harmlessSettings concern Prometheus' own process, or are compared as jobs, rules and retention.
	harmlessSettings = anyOf("runtime", "storage", "rule_files", "scrape_config_files", "query_log_file",
		".*scrape_failure_log_file")
	// version2Settings must differ for RaftMetrics to scrape what Prometheus 2 does.
	version2Settings = anyOf("scrape_protocols", "fallback_scrape_protocol")
	// impliedSettings are the defaults that only some versions print.
	impliedSettings = anyOf(`regex=\(\.\*\)`, `(follow_redirects|enable_http2|enable_compression)=true`,
		`(track_timestamps_staleness|.*_histograms.*|extra_scrape_metrics)=false`, `api_version=v[12]`,
		`metric_name_validation_scheme=utf8`, `metric_name_escaping_scheme=allow-utf-8`,
		`translation_strategy=UnderscoreEscapingWithSuffixes`, `label_name_.*underscore.*=true`,
		`protobuf_message=prometheus\.WriteRequest`, `retry_on_http_429=true`)
	// pathSettings are compared by their file names, since the servers have their own directories.
	pathSettings = anyOf(".*_file", "files")
)

// section is a mapping of a configuration.
type section = map[string]any

// configuration is what status/config shows, or in Others the job that scrape_pools/config shows.
type configuration struct {
	Global, Alerting section
	Jobs             []section `yaml:"scrape_configs"`
	Others           section   `yaml:",inline"`
}

// compareConfigs reports each setting that is not known to be equal or harmless.
func (r *round) compareConfigs(ctx context.Context) error {
	request := client.Request{Path: "status/config"}
	theirs, err := r.theirs.configuration(ctx, request)
	if err != nil {
		r.addUnchecked("config", "all sections", err)
		return ctx.Err()
	}
	ours, err := r.ours.configuration(ctx, request)
	if err != nil {
		return err
	}
	const managers = "alertmanagers"
	if ours.Alerting[managers] == nil && r.ours.flags["alertmanager.built-in"] != "" &&
		!strings.Contains(format("", theirs.Alerting[managers]), "alert_relabel_configs") {
		delete(theirs.Alerting, managers) // The nodes deliver notifications themselves.
	}
	r.compareSection("", theirs.Global, ours.Global)
	r.compareSection("", theirs.Alerting, ours.Alerting)
	r.explainRemoteWrite(theirs.Others, ours.Others)
	r.compareSection("", theirs.Others, ours.Others)
	r.compareJobs(ctx, theirs, ours)
	return nil
}

// explainRemoteWrite reports what the receivers of Prometheus would miss after the switch.
func (r *round) explainRemoteWrite(theirs, ours section) {
	const key = "remote_write"
	switch {
	case format(key, theirs[key]) == "":
	case ours[key] == nil:
		r.add(Difference{
			Kind: "config", Subject: key, Prometheus: format(key, theirs[key]), Cluster: absent,
			Explanation: "the nodes need this section, and ENABLE_FEATURE=" + promconfig.RemoteWriteSender,
		})
		delete(theirs, key)
	default:
		r.addKnown(Difference{
			Kind: "config", Subject: "samples for " + key, Prometheus: "all", Cluster: "scraped and recorded",
			Explanation: "the nodes do not send what clients push or import, and nothing in trial mode",
		})
	}
}

func (r *round) compareJobs(ctx context.Context, theirs, ours configuration) {
	var pools struct{ ScrapePools []string } // the only list with the jobs of scrape_config_files
	if theirs.Others["scrape_config_files"] != nil {
		if err := r.theirs.fetch(ctx, client.Request{Path: "scrape_pools"}, &pools); err != nil {
			r.addUnchecked("config", "scrape_config_files", err)
		}
	}
	a, b := theirs.jobsByName(), ours.jobsByName()
	for _, name := range slices.DeleteFunc(pools.ScrapePools, func(name string) bool { return a[name] != nil }) {
		request := client.Request{Path: "scrape_pools/config", Query: url.Values{"scrapePool": {name}}}
		job, err := r.theirs.configuration(ctx, request)
		a[name] = job.Others
		if err != nil {
			r.addUnchecked("config", "job "+name, err)
			delete(b, name)
		}
	}
	for _, name := range keysOf(a, b) {
		if a[name] != nil && b[name] != nil {
			r.compareSection("job "+name+" ", a[name], b[name])
		} else if !r.isOwnJob(name) {
			r.compareSection("job ", section{name: a[name]["job_name"]}, section{name: b[name]["job_name"]})
		}
	}
}

func (c configuration) jobsByName() map[string]section {
	jobs := map[string]section{}
	for _, job := range c.Jobs {
		jobs[fmt.Sprint(job["job_name"])] = job
	}
	return jobs
}

func (r *round) compareSection(prefix string, theirs, ours section) {
	for _, key := range keysOf(theirs, ours) {
		if !harmlessSettings.MatchString(prefix+key) && (!r.isVersion2() || !version2Settings.MatchString(key)) {
			r.add(Difference{
				Kind: "config", Subject: prefix + key, Explanation: "the nodes lack it or have another value",
				Prometheus: cmp.Or(format(key, theirs[key]), absent), Cluster: cmp.Or(format(key, ours[key]), absent),
			})
		}
	}
}

// format prints the value of a key in one way, whichever version has printed it. An unset value is "".
func format(key string, value any) string {
	var parts []string
	brackets := "[%s]"
	switch v := value.(type) {
	case nil:
	case section:
		brackets = "{%s}"
		for _, name := range keysOf(v, nil) {
			if text := format(name, v[name]); text != "" {
				parts = append(parts, name+"="+text)
			}
		}
	case []any:
		for _, item := range v {
			parts = append(parts, format(key, item))
		}
	default:
		text := fmt.Sprint(v)
		if (text == "" && key != "regex") || impliedSettings.MatchString(key+"="+text) {
			return ""
		}
		if pathSettings.MatchString(key) {
			text = path.Base(text)
		}
		return fmt.Sprintf("%q", text)
	}
	if len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf(brackets, strings.Join(parts, ", "))
}

func (s *server) configuration(ctx context.Context, request client.Request) (c configuration, err error) {
	var data struct{ YAML string }
	if err := s.fetch(ctx, request, &data); err != nil {
		return c, err
	}
	text, err := promconfig.Redact([]byte(data.YAML))
	if err == nil {
		err = yaml.Unmarshal(text, &c)
	}
	return c, err
}
