package promconfig

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/discovery"

	"github.com/raftmetrics/raftmetrics/adapters/format/spelling"
)

// A slip is a key of Prometheus in the wrong place, or a near miss of one. Unlike a foreign key it cannot be skipped,
// and unlike an invalid value it may take away another part than the one in which it stands.

const (
	misplaced = " at this place; check its indentation"
	// longKey is the length from which a key with two typos is a near miss. Shorter ones may have one.
	longKey = 10
)

// knownKeys returns the sorted keys of all sections, including the kinds of discovery that plugins have registered.
var knownKeys = sync.OnceValue(func() []string {
	keys := map[string]bool{"targets": true, "labels": true} // targetgroup.Group has no tags
	seen := map[reflect.Type]bool{}
	var visit func(reflect.Type)
	visit = func(t reflect.Type) {
		switch kind := t.Kind(); {
		case kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map:
			visit(t.Elem())
		case kind == reflect.Struct && !seen[t]:
			seen[t] = true
			for f := range t.Fields() {
				name, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
				if len(name) > 1 {
					keys[name] = true
				}
				visit(f.Type)
			}
		}
	}
	job, _ := discovery.MarshalYAMLWithInlineConfigs(&config.ScrapeConfig{}) // has a field for each kind; never fails
	visit(reflect.TypeOf(job))
	visit(reflect.TypeFor[config.Config]())
	return slices.Sorted(maps.Keys(keys))
})

// slipIn returns the end of the message about an unknown field of n if it is a slip, and "" if it is foreign.
func slipIn(n *node, name string) string {
	isRelabeling := name == "relabel_configs" || name == "metric_relabel_configs"
	switch {
	case name == "headers", isRelabeling && child(child(n, "global"), name) != nil: // as vmagent has them
		return ""
	case strings.HasPrefix(name, "x-"), strings.IndexAny(name, "._") == 0: // holders of anchors
		return ""
	case slices.Contains(knownKeys(), name):
		return misplaced
	}
	name = strings.TrimLeft(name, "- \u00a0")
	if near := spelling.Nearest(name, knownKeys(), min(1+len(name)/longKey, 2)); near != "" {
		return "; did you mean " + near + "?"
	}
	return ""
}

// skipField records an unknown field of n. An unknown kind of service discovery is a failure.
func (r *reader) skipField(of subject, n *node, f field) {
	text := fmt.Sprintf("line %d: %s is not supported", f.line, f.name)
	kind, isDiscovery := strings.CutSuffix(f.name, "_sd_configs")
	switch advice := slipIn(n, f.name); {
	case advice != "":
		r.slip(of, text+advice)
	case isDiscovery && slices.Contains([]string{"kubernetes", "docker", "dockerswarm", "consul"}, kind):
		r.fail(of, "%s by this program, which was built with the tag nosdplugins", text)
	case isDiscovery:
		r.fail(of, "%s", text)
	default:
		r.skipf("%s%s", of.where, text)
	}
}

func (r *reader) slip(of subject, text string) {
	r.fail(of, "%s", text)
	r.slips = errors.Join(r.slips, fmt.Errorf("%s: %s", r.file, text))
}

// findSwallowed records the sections and jobs that indentation has made part of an invalid n, for example of its
// labels. own is the name of n if it is a job.
func (r *reader) findSwallowed(of subject, n, own *node) {
	keys := []string{"global", "alerting", "otlp", "rule_files", "scrape_configs", "scrape_config_files", "job_name"}
	for i, part := range n.Content {
		if !isList(n) && i%2 == 0 && slices.Contains(keys, part.Value) && n.Content[i+1] != own {
			r.slip(of, fmt.Sprintf("line %d: %s is not supported%s", part.Line, part.Value, misplaced))
		}
		r.findSwallowed(of, part, own)
	}
}
