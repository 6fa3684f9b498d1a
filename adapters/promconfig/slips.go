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

	"github.com/raftmetrics/raftmetrics/domain/spelling"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// A slip is a key of Prometheus in the wrong place, or a near miss of one. Unlike a foreign key it cannot be skipped,
// and unlike an invalid value it may take away another part than the one in which it stands.

const (
	misplaced = " at this place; check its indentation"
	// longKey is the length from which a key with two typos is a near miss. Shorter ones may have one.
	longKey = 10
)

// sections are the top-level keys that have an effect.
var sections = []string{"global", "alerting", "otlp", "rule_files", "scrape_configs", "scrape_config_files"}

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
	length := len(strings.TrimSuffix(name, "_sd_configs")) // Kinds of discovery, such as aws and dns, share the rest.
	near := spelling.Nearest(name, knownKeys(), min(1+length/longKey, 2))
	if near == "" && child(n, "job_name") != nil {
		near = abbreviated(name, knownKeys())
	}
	if near != "" {
		return "; did you mean " + near + "?"
	}
	return ""
}

// beginsWithKnownKey reports whether the first field of n has the name of one of Prometheus.
func beginsWithKnownKey(n *node) bool {
	return !isList(n) && len(n.Content) > 0 && slices.Contains(knownKeys(), n.Content[0].Value)
}

// abbreviated returns the key for which a name such as alert, rules or file_sd is short, or "".
func abbreviated(name string, keys []string) string {
	for _, ending := range []string{"ing", "_files", "_configs"} {
		if key := strings.TrimSuffix(name, "s") + ending; slices.Contains(keys, key) {
			return key
		}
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

func (r *reader) misplace(of subject, key *node) {
	r.slip(of, fmt.Sprintf("line %d: %s is not supported%s", key.Line, key.Value, misplaced))
}

// findSwallowed records the sections and jobs that indentation has made part of an invalid n, for example of its
// labels. own is the name of n if it is a job.
func (r *reader) findSwallowed(of subject, n, own *node) {
	for i, part := range n.Content {
		isPart := part.Value == "job_name" || slices.Contains(sections, part.Value)
		if !isList(n) && i%2 == 0 && isPart && n.Content[i+1] != own {
			r.misplace(of, part)
		}
		r.findSwallowed(of, part, own)
	}
}

// findSkipped records the sections that a file lacks because they are abbreviated, or because indentation has added
// them to the fields of a foreign key, with which they would be skipped.
func (r *reader) findSkipped(root *node) {
	for pair := range slices.Chunk(root.Content, 2) {
		section := abbreviated(pair[0].Value, []string{"alerting", "rule_files", "scrape_configs"})
		if section != "" && child(root, section) == nil {
			r.slip(subject{part: target.PartFile},
				fmt.Sprintf("line %d: %s is not supported; did you mean %s?", pair[0].Line, pair[0].Value, section))
		}
		if slices.Contains(knownKeys(), pair[0].Value) || isList(pair[1]) || child(root, "<<") != nil {
			continue
		}
		for i := 2; i < len(pair[1].Content); i += 2 { // A section that comes first has been put aside on purpose.
			if key := pair[1].Content[i]; slices.Contains(sections, key.Value) && child(root, key.Value) == nil {
				r.misplace(subject{part: target.PartFile}, key)
			}
		}
	}
}
