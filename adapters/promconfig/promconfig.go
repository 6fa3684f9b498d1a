// Package promconfig parses Prometheus configuration files. Unsupported parts are skipped and reported.
package promconfig

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/config"
	_ "github.com/prometheus/prometheus/discovery/dns"  // for dns_sd_configs
	_ "github.com/prometheus/prometheus/discovery/file" // for file_sd_configs
	_ "github.com/prometheus/prometheus/discovery/http" // for http_sd_configs
	"go.yaml.in/yaml/v2"

	"github.com/raftmetrics/raftmetrics/adapters/format/yamlhint"
	"github.com/raftmetrics/raftmetrics/adapters/format/yamllimit"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// Setup is a parsed configuration file together with the files that it references. It is immutable.
type Setup struct {
	// Config has the sections global, alerting, otlp, remote_write and scrape_configs, the last including the jobs of
	// scrape_config_files. Its paths are absolute. It is never nil.
	Config *config.Config
	// Own is the self-scrape job in Config, or nil.
	Own *config.ScrapeConfig
	// RuleFiles are the files that match rule_files, sorted by name and without duplicates.
	RuleFiles []File
	// Skipped has one line, with its location, for each unsupported part, invalid job and missing file.
	Skipped []string
	// Failures are the configured jobs, Alertmanagers and files that cannot work as written.
	Failures []target.Failure
	// Err reports the invalid files of scrape_config_files and the invalid parts of alerting and otlp. Config keeps
	// what they defined in the previous setup. The first setup also reports its slips here.
	Err error
	// Digest is equal for files with equal names and contents, wherever they are. It is empty without a file.
	Digest string
	// Loaded is when the files were read.
	Loaded time.Time
	// Reloads counts the explicit reloads so far.
	Reloads int

	included map[string][]*config.ScrapeConfig // the jobs of scrape_config_files, by path
}

// File is a file that a configuration file references.
type File struct {
	Name    string // relative to the configuration file's directory, if it is inside it
	Path    string
	Content []byte // nil if it cannot be read
}

// ignoredSections are the sections of a Prometheus configuration that have no effect.
var ignoredSections = []string{"runtime", "storage", "tracing", "remote_write", "remote_read"}

// ignoredReasons explains the ignored sections for which samples are missing somewhere.
var ignoredReasons = map[string]string{
	"remote_write": ": samples are sent only with ENABLE_FEATURE=" + RemoteWriteSender,
	"remote_read":  ": reading from other servers is not supported, so queries see only the samples stored here",
}

// parse parses the configuration file and the files that it references. A job, an included file or an alerting
// section that has become invalid keeps its version from previous. A slip is an error, except in the first file.
func (s *Source) parse(content []byte, named []File, previous *Setup) (*Setup, error) {
	root, err := parseTree(content)
	if err != nil {
		return nil, err
	}
	r := &reader{
		setup: &Setup{included: map[string][]*config.ScrapeConfig{}}, previous: previous,
		dir: filepath.Dir(s.path), file: filepath.Base(s.path), jobs: map[string]bool{},
	}
	r.findSkipped(root)
	jobs, _ := take(root, "scrape_configs")
	alerting, _ := take(root, "alerting")
	otlp, _ := take(root, "otlp")
	var remoteWrite *node
	if s.Features.RemoteWrite {
		remoteWrite, _ = take(root, "remote_write")
	}
	r.skipSections(root)
	c := &config.Config{}
	err = r.decode(subject{part: target.PartFile}, root, func(text []byte) (err error) {
		c, err = config.Load(string(text), s.logger)
		return err
	})
	if err != nil {
		return nil, err
	}
	c.SetDirectory(r.dir)
	r.setup.Config = c
	r.addAlerting(alerting)
	r.addOTLP(otlp)
	r.addRemoteWrite(remoteWrite)
	if err := r.addJobs("", r.dir, jobs); err != nil {
		return nil, err
	}
	r.setup.Err = yamlhint.Add(r.setup.Err, content)
	r.explainSkipped(0, "", content)
	for _, f := range named {
		if matches(c.ScrapeConfigFiles, f.Path) {
			r.addJobFile(f)
		}
		if matches(c.RuleFiles, f.Path) {
			r.addRuleFile(f)
		}
	}
	if r.slips != nil && previous.Digest != "" {
		return nil, r.slips
	}
	r.setup.Err = errors.Join(r.setup.Err, r.slips)
	r.checkFiles(slices.Concat(c.RuleFiles, c.ScrapeConfigFiles), named)
	c.ScrapeConfigFiles = nil // their jobs are in ScrapeConfigs
	r.skipGlobals()
	r.checkVariables(root)
	r.checkSecrets("", content)
	r.setup.Digest = digest(content, named)
	return r.setup, nil
}

// reader builds a Setup.
type reader struct {
	setup    *Setup
	previous *Setup
	dir      string
	jobs     map[string]bool // by name
	file     string          // the name of the one that is being read
	slips    error
}

func (r *reader) skipf(format string, args ...any) {
	r.setup.Skipped = append(r.setup.Skipped, target.ErrorText(fmt.Sprintf(format, args...)))
}

// explainSkipped puts a misplaced no-break space of a file in front of the lines of Skipped from first on, which are
// about that file. Such a space makes a known field an unknown one.
func (r *reader) explainSkipped(first int, prefix string, content []byte) {
	if len(r.setup.Skipped) == first {
		return
	}
	if hint := yamlhint.Spaces(content); hint != "" {
		r.setup.Skipped = slices.Insert(r.setup.Skipped, first, prefix+hint)
	}
}

// subject is the part of a configuration that is being read.
type subject struct {
	part  target.Part
	job   string
	where string // prefix of its messages
}

// fail skips a part whose absence loses samples or alerts, and records a failure.
func (r *reader) fail(of subject, format string, args ...any) {
	failure := target.NewFailure(of.part, of.job, "%s%s", of.where, fmt.Sprintf(format, args...))
	r.setup.Skipped, r.setup.Failures = append(r.setup.Skipped, failure.Reason), append(r.setup.Failures, failure)
}

// addRuleFile adds a file of rule_files. One that cannot be read keeps its previous content.
func (r *reader) addRuleFile(f File) {
	if f.Content == nil {
		i := slices.IndexFunc(r.previous.RuleFiles, func(old File) bool { return old.Path == f.Path })
		if i < 0 {
			return
		}
		f = r.previous.RuleFiles[i]
	}
	r.setup.RuleFiles = append(r.setup.RuleFiles, f)
	if yamllimit.Check(f.Content, yamllimit.ValuesMax) != nil {
		return // Parsing the rules reports that.
	}
	if hint := yamlhint.FurtherDocument(f.Content); hint != "" {
		r.fail(subject{part: target.PartFile}, "%s: %s", f.Name, hint)
	}
}

// checkSecrets reports the secrets of a file that were meant to come from the environment.
func (r *reader) checkSecrets(prefix string, content []byte) {
	for _, hint := range yamlhint.Placeholders(content) {
		r.skipf("%s%s", prefix, hint)
	}
}

// checkFiles reports the paths and patterns that match no file. Only a plain path is a failure, since a pattern may
// match later.
func (r *reader) checkFiles(patterns []string, named []File) {
	for _, p := range patterns {
		switch {
		case slices.ContainsFunc(named, func(f File) bool { return matches([]string{p}, f.Path) }):
		case strings.ContainsAny(p, wildcards):
			r.skipf("no file matches %s", r.nameOf(p))
		default:
			r.fail(subject{part: target.PartFile}, "there is no file %s", r.nameOf(p))
		}
	}
}

// skipSections removes and reports ignoredSections. They are only decoded to find slips.
func (r *reader) skipSections(root *node) {
	if n := child(child(child(root, "storage"), "tsdb"), "retention"); n != nil {
		r.skipf("line %d: storage.tsdb.retention deletes nothing here: use RETENTION and RETENTION_SIZE for a new "+
			"cluster, or raftmetrics retention set", n.Line)
	}
	for f := range reflect.TypeFor[config.Config]().Fields() {
		section, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		if slices.Contains(ignoredSections, section) && child(root, section) != nil {
			n, line := take(root, section)
			r.skipf("line %d: %s has no effect here%s", line, section, ignoredReasons[section])
			if f.Type.Kind() == reflect.Struct && isList(n) && slices.ContainsFunc(n.Content, beginsWithKnownKey) {
				r.slip(subject{part: target.PartFile}, fmt.Sprintf("line %d: %s is not a list", n.Line, section))
			}
			_ = r.decode(subject{part: target.PartFile}, n, func(text []byte) error {
				return yaml.UnmarshalStrict(text, reflect.New(f.Type).Interface())
			})
		}
	}
}

// skipGlobals reports the fields of global that Prometheus supports and that have no effect here.
func (r *reader) skipGlobals() {
	global := r.setup.Config.GlobalConfig
	logsFailures := func(job *config.ScrapeConfig) bool { return job.ScrapeFailureLogFile != "" }
	const ownLimits = "queries have the node's limits"
	for _, field := range []struct {
		name, instead string
		set           bool
	}{
		{"query_log_file", "slow queries are in the log", global.QueryLogFile != ""},
		{"query_max_series", ownLimits, global.QueryMaxSeries != 0},
		{"query_max_samples_read", ownLimits, global.QueryMaxSamplesRead != 0},
		{"query_max_duration", ownLimits, global.QueryMaxDuration != 0},
		{
			"scrape_failure_log_file", "targets that are down show their error",
			global.ScrapeFailureLogFile != "" || slices.ContainsFunc(r.setup.Config.ScrapeConfigs, logsFailures),
		},
	} {
		if field.set {
			r.skipf("%s has no effect here: %s", field.name, field.instead)
		}
	}
}

// checkVariables reports the environment variables in external_labels that are empty on this node.
func (r *reader) checkVariables(root *node) {
	labels := child(child(root, "global"), "external_labels")
	for i := 1; labels != nil && i < len(labels.Content); i += 2 {
		value := labels.Content[i]
		os.Expand(value.Value, func(name string) string {
			if name != "$" && os.Getenv(name) == "" {
				r.skipf("line %d: the environment variable %s is empty", value.Line, name)
			}
			return ""
		})
	}
}

// decode decodes a part of a file, skipping unknown fields.
func (r *reader) decode(of subject, n *node, decode func(text []byte) error) error {
	for {
		text, lines, err := render(n)
		if err != nil {
			return err
		}
		err = decode(text)
		if err == nil {
			return nil
		}
		unknown := unknownFields(err, lines)
		if len(unknown) == 0 {
			r.findSwallowed(of, n, child(n, "job_name"))
			return explain(err, lines)
		}
		for _, f := range unknown {
			r.skipField(of, n, f)
			switch f.removeFrom(n) {
			case removed:
			case needed:
				return fmt.Errorf("line %d: %s is not supported", f.line, f.name)
			case missing:
				return explain(err, lines)
			}
		}
	}
}

func (r *reader) nameOf(path string) string { return nameIn(r.dir, path) }

// nameIn returns path relative to dir, or unchanged if it is outside.
func nameIn(dir, path string) string {
	if name, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(name) {
		return filepath.ToSlash(name)
	}
	return path
}

func matches(patterns []string, path string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		ok, err := filepath.Match(filepath.Clean(p), path)
		return err == nil && ok || filepath.Clean(p) == filepath.Clean(path)
	})
}

func digest(content []byte, named []File) string {
	sum := sha256.New()
	add := func(content []byte) { part := sha256.Sum256(content); sum.Write(part[:]) }
	add(content)
	for _, f := range named {
		add([]byte(f.Name))
		add(f.Content)
	}
	return hex.EncodeToString(sum.Sum(nil)[:8])
}
