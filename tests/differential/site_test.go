package differential

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	mainFile     = "prometheus.yml"
	includedFile = "jobs.yml"
	markerFile   = "targets/marker.json"

	intervalMax  = 2 * time.Second
	shortTimeout = "400ms"
	// steadyTargets are never edited. Their scrapes show when nodes were too busy to work.
	steadyTargets = 4
)

// site is what the configuration files say.
type site struct {
	addresses []string // each serves all exporters
	interval  string
	jobs      []*job
	rules     [2][]string // by file
	// The job steady shows these as labels before relabeling, once a server has read the files.
	configVersion, discoveryVersion int
}

type job struct {
	name       string
	included   bool              // in includedFile
	discovered bool              // by file_sd_configs
	settings   map[string]string // as YAML; "" is unset
	targets    []*target
}

type target struct {
	name    string // of its exporter
	address int
	labels  map[string]string // "" is unset
	behavior
}

// files returns the content of each file by its path. Only keys of Prometheus begin a line.
func (s *site) files() map[string]string {
	var steady []*target
	for i := range steadyTargets {
		steady = append(steady, &target{
			name: fmt.Sprint("steady", i), labels: map[string]string{"__meta_config": strconv.Itoa(s.configVersion)},
		})
	}
	steady[0].labels = map[string]string{"__meta_discovery": strconv.Itoa(s.discoveryVersion)}
	files := map[string]string{markerFile: s.groups(steady[:1]), includedFile: "scrape_configs:\n"}
	files[mainFile] = fmt.Sprintf(`global:
  scrape_interval: %s
  evaluation_interval: 2s
rule_files: [rules*.yml]
runtime:
  gogc: 200
scrape_config_files: [%s]
scrape_configs:
- job_name: steady
  scrape_interval: 2s
  file_sd_configs: [{files: [%s]}]
  static_configs: %s
`, s.interval, includedFile, markerFile, s.groups(steady[1:]))
	for _, j := range s.jobs {
		file, list := mainFile, "targets/"+j.name+".json"
		if j.included {
			file = includedFile
		}
		files[file] += "- job_name: " + j.name + "\n"
		for _, key := range slices.Sorted(maps.Keys(j.settings)) {
			if value := j.settings[key]; value != "" {
				files[file] += "  " + key + ": " + value + "\n"
			}
		}
		files[list] = s.groups(j.targets)
		if j.discovered {
			files[file] += "  file_sd_configs:\n  - files: [" + list + "]\n"
		} else {
			files[file] += "  static_configs: " + files[list] + "\n"
		}
	}
	for i, rules := range s.rules {
		text := "groups: []\n"
		if len(rules) > 0 {
			text = "groups:\n- name: group\n  rules:\n  - " + strings.Join(rules, "\n  - ") + "\n"
		}
		files[fmt.Sprintf("rules%d.yml", i)] = text
	}
	return files
}

// groups returns the targets in JSON, which is also YAML.
func (s *site) groups(targets []*target) string {
	groups := []map[string]any{}
	for _, t := range targets {
		labels := map[string]string{"instance": t.name, "source": t.name, "__metrics_path__": "/" + t.name}
		maps.Copy(labels, t.labels)
		maps.DeleteFunc(labels, func(_, value string) bool { return value == "" })
		groups = append(groups, map[string]any{"targets": []string{s.addresses[t.address]}, "labels": labels})
	}
	text, _ := json.Marshal(groups) // Strings always encode.
	return string(text)
}

// hidesSeries reports whether some series of the job lack a label of their target.
func (j *job) hidesSeries() bool {
	return j.settings["honor_labels"] != "" || strings.Contains(j.settings["metric_relabel_configs"], "labeldrop")
}
