package promconfig

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// use writes prometheus.yml into a directory and applies it.
func use(t *testing.T, s *Source, dir, content string) error {
	t.Helper()
	write(t, dir, "prometheus.yml", content)
	paths := s.Named([]byte(content))
	contents := make([][]byte, len(paths))
	for i, path := range paths {
		var err error
		if contents[i], err = os.ReadFile(path); err != nil {
			t.Fatal(err)
		}
	}
	return s.Use([]byte(content), paths, contents)
}

func write(t *testing.T, dir, name, content string) {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T) (*Source, string) {
	t.Helper()
	dir := t.TempDir()
	return NewSource(filepath.Join(dir, "prometheus.yml"), slog.New(slog.DiscardHandler)), dir
}

const whole = `# An unmodified file.
global:
  scrape_interval: 15s
  external_labels: {site: rome}
  unheard_of: 1
rule_files: ["rules/*.yml", gone.yml]
scrape_config_files: [jobs/*.yml]
remote_write:
  - url: http://127.0.0.1:1/write
alerting:
  alertmanagers:
    - static_configs: [{targets: ["127.0.0.1:9093"]}]
scrape_configs:
  - &first
    job_name: node
    basic_auth: {username: me, password_file: secret.txt}
    static_configs:
      - targets: [127.0.0.1:9100]
  - job_name: cloud
    moon_sd_configs:
      - region: dark
    file_sd_configs: [{files: [targets.json]}]
  - job_name: wrong
    scrape_interval: often
  - job_name: node
  - job_name: drops
    relabel_configs:
      - {source_label: [a], action: drop}
  - <<: *first
    job_name: like-node
    scrape_timeout: 3s
`

func TestUnsupportedPartsAreSkipped(t *testing.T) {
	t.Parallel()
	s, dir := open(t)
	write(t, dir, "rules/b.yml", "groups: []")
	write(t, dir, "jobs/more.yml",
		"scrape_configs:\n  - job_name: more\n    scrape_interval: 5s\n  - job_name: like-node\n")
	before := s.Changed()
	if err := use(t, s, dir, whole); err != nil {
		t.Fatal(err)
	}
	select {
	case <-before:
	default:
		t.Error("nobody hears of the change")
	}
	got := s.Current()
	var jobs []string
	for _, job := range got.Config.ScrapeConfigs {
		jobs = append(jobs, job.JobName)
	}
	if want := []string{"node", "cloud", "like-node", "more"}; !slices.Equal(jobs, want) {
		t.Errorf("jobs %q, want %q", jobs, want)
	}
	if job := got.Config.ScrapeConfigs[2]; time.Duration(job.ScrapeInterval) != 15*time.Second ||
		time.Duration(job.ScrapeTimeout) != 3*time.Second ||
		job.HTTPClientConfig.BasicAuth.PasswordFile != filepath.Join(dir, "secret.txt") {
		t.Errorf("job %+v", job)
	}
	if all, err := got.Config.GetScrapeConfigs(); err != nil || len(all) != len(jobs) {
		t.Errorf("Prometheus sees %d jobs (%v), want %d", len(all), err, len(jobs))
	}
	if len(got.RuleFiles) != 1 || got.RuleFiles[0].Name != "rules/b.yml" ||
		string(got.RuleFiles[0].Content) != "groups: []" {
		t.Errorf("rule files %+v", got.RuleFiles)
	}
	if got.Config.AlertingConfig.AlertmanagerConfigs[0].Scheme != "http" ||
		got.Config.GlobalConfig.ExternalLabels.Get("site") != "rome" {
		t.Errorf("config %v", got.Config)
	}
	want := []string{
		"line 8: remote_write has no effect here: samples are sent only with ENABLE_FEATURE=remote-write-sender",
		"line 5: unheard_of is not supported",
		`job "cloud", line 20: moon_sd_configs is not supported`,
		`job "wrong", line 23: the job is skipped: `,
		`job "node", line 25: the job is skipped: another one has its name`,
		`job "drops", line 28: source_label is not supported; did you mean source_labels?`,
		`job "drops", line 26: the job is skipped: line 28: source_label is not supported`,
		`jobs/more.yml: job "like-node", line 4: the job is skipped: another one has its name`,
		"there is no file gone.yml",
	}
	if len(got.Skipped) != len(want) {
		t.Errorf("skipped %q, want %q", got.Skipped, want)
	}
	for i, text := range got.Skipped[:min(len(want), len(got.Skipped))] {
		if !strings.HasPrefix(text, want[i]) {
			t.Errorf("skipped %q, want %q", text, want[i])
		}
	}
}

func TestInvalidFilesChangeNothing(t *testing.T) {
	t.Parallel()
	s, dir := open(t)
	if err := use(t, s, dir, "scrape_configs: [{job_name: a}]"); err != nil {
		t.Fatal(err)
	}
	before := s.Current()
	for content, want := range map[string]string{
		"a: [":                               "line 1",
		"- a":                                "line 1: the file does not consist of sections",
		"\nglobal: {scrape_interval: x}":     "not a valid duration",
		"\n\nscrape_configs: {a: b}":         "line 3: scrape_configs is not a list",
		"\nglobal:\n  sample_limit: hunter2": "line 3: cannot unmarshal !!str a value into",
		"rule_files: ['a/*/b']":              "invalid rule file path",
	} {
		if err := use(t, s, dir, content); err == nil || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v, want %s", content, err, want)
		}
	}
	if s.Current() != before {
		t.Error("a wrong file has changed something")
	}
	if err := use(t, s, dir, ""); err != nil || len(s.Current().Config.ScrapeConfigs) != 0 ||
		s.Current().Config.GlobalConfig.ScrapeInterval == 0 {
		t.Errorf("an empty file: %v, %v", err, s.Current().Config)
	}
}

// TestAnchorsAreBounded expands a few lines into billions of them.
func TestAnchorsAreBounded(t *testing.T) {
	t.Parallel()
	s, dir := open(t)
	var text strings.Builder
	text.WriteString("a0: &a0 [x,x,x,x,x,x,x,x,x,x]\n")
	for i := range 9 {
		before, now := string(rune('0'+i)), string(rune('1'+i))
		text.WriteString("a" + now + ": &a" + now + " [" + strings.Repeat("*a"+before+",", 9) + "*a" + before + "]\n")
	}
	if err := use(t, s, dir, text.String()); err == nil {
		t.Error("no error")
	}
}

func TestDigestIsOfContents(t *testing.T) {
	t.Parallel()
	const text = "rule_files: [r*.yml]"
	digests := map[string]int{}
	for _, rules := range []string{"groups: []", "groups: []", "groups: [] # new"} {
		s, dir := open(t)
		write(t, dir, "r1.yml", rules)
		if err := use(t, s, dir, text); err != nil {
			t.Fatal(err)
		}
		digests[s.Current().Digest]++
	}
	if len(digests) != 2 {
		t.Errorf("digests %v, want two equal ones", digests)
	}
}

func TestAlertingKeepsValidEntries(t *testing.T) {
	t.Parallel()
	f := func(entries string, want int, wantsOne, fails bool) {
		t.Helper()
		s, dir := open(t)
		const before = "scrape_configs: [{job_name: a}]\nalerting:\n  alertmanagers:\n"
		if err := use(t, s, dir, before+entries); err != nil {
			t.Fatal(err)
		}
		got := s.Current()
		if len(got.Config.ScrapeConfigs) != 1 || len(got.Config.AlertingConfig.AlertmanagerConfigs) != want ||
			got.WantsAlertmanager() != wantsOne || (len(got.Failures) > 0) != fails {
			t.Errorf("%s: wants an Alertmanager: %v, failures %v in\n%v",
				entries, got.WantsAlertmanager(), got.Failures, got.Config)
		}
	}
	f("  - static_configs:\n    - targets:\n      # - alertmanager:9093\n", 1, false, false) // Prometheus' stock file
	f("  - {api_version: v1, static_configs: [{targets: ['a:1']}]}", 1, true, false)
	f("  - {timeout: soon}\n  - {static_configs: [{targets: ['a:1']}]}", 1, true, true)
	f("  - {kubernetes_sd_configs: [{role: pod}]}", 0, true, true)
}

func TestUnreadableDirectoryKeepsItsFiles(t *testing.T) {
	s, dir := open(t)
	const content = "rule_files: [d/*.rules]\nscrape_config_files: [d/jobs.yml]\n"
	write(t, dir, "d/a.rules", "groups: []")
	write(t, dir, "d/jobs.yml", "scrape_configs: [{job_name: j}]")
	directory := filepath.Join(dir, "d")
	// A link to itself cannot be read even by root.
	if err := errors.Join(use(t, s, dir, content), os.RemoveAll(directory), os.Symlink("d", directory)); err != nil {
		t.Fatal(err)
	}
	want := []string{directory, filepath.Join(directory, "a.rules"), filepath.Join(directory, "jobs.yml")}
	for range 2 {
		paths := s.Named([]byte(content))
		if !slices.Equal(paths, want) {
			t.Fatalf("Named=%q, want %q", paths, want)
		}
		if err := s.Use([]byte(content), paths, make([][]byte, len(paths))); err != nil {
			t.Fatal(err)
		}
		if c := s.Current(); len(c.RuleFiles) != 1 || len(c.Config.ScrapeConfigs) != 1 {
			t.Errorf("rule files %v and jobs %v, want one of each", c.RuleFiles, c.Config.ScrapeConfigs)
		}
	}
	if err := os.Remove(directory); err != nil {
		t.Fatal(err)
	}
	if paths := s.Named([]byte(content)); len(paths) > 0 {
		t.Errorf("Named=%q after the directory was removed", paths)
	}
}

func TestInvisibleCausesAreNamed(t *testing.T) {
	t.Parallel()
	f := func(main, included, want string) {
		t.Helper()
		s, dir := open(t)
		spaces := strings.NewReplacer("~", "\u00a0")
		write(t, dir, "jobs.yml", spaces.Replace(included))
		err := use(t, s, dir, spaces.Replace(main))
		if got := fmt.Sprint(err, s.Current().Err, s.Current().Skipped); !strings.Contains(got, want) {
			t.Errorf("%q, %q: got %s, want %q", main, included, got, want)
		}
	}
	const include = "scrape_config_files: [jobs.yml]"
	f("global:\n\tscrape_interval: 1s\n", "", "line 2 is indented with a tab")
	f("global:\n  scrape_interval:~1s\n", "", "line 2 has a no-break space")
	f("scrape_configs:\n~~- job_name: a\n", "", "[line 2 has a no-break space") // valid YAML without jobs
	f(include, "scrape_configs:\n\t- job_name: a\n", "line 2 is indented with a tab")
	f(include, "scrape_configs:\n- job_name: a\n  scrape_interval: 1m~\n", "[jobs.yml: line 3 has a no-break space")
	f("global: {external_labels: {a: b~}}", "", "<nil> <nil> []")
}

// TestWithoutPlugins runs as a build with the tag nosdplugins does, since this package does not import them.
func TestWithoutPlugins(t *testing.T) {
	t.Parallel()
	for discovery, want := range map[string]string{
		"consul_sd_configs: [{}]":                  "built with the tag nosdplugins",
		"static_configs: [{dns_sd_configs: [{}]}]": "check its indentation",
	} {
		s, dir := open(t)
		if err := use(t, s, dir, "scrape_configs: [{job_name: a, "+discovery+"}]"); err != nil {
			t.Fatal(err)
		}
		if got := s.Failures(); len(got) != 1 || !strings.HasSuffix(got[0].Reason, want) {
			t.Errorf("%s: got %v, want %q", discovery, got, want)
		}
	}
}

func TestQuotedNullLeavesTheDefaultRegex(t *testing.T) {
	s, dir := open(t)
	if err := use(t, s, dir, `scrape_configs:
- {job_name: first, relabel_configs: [{source_labels: [code], regex: "null", action: drop}]}
- {job_name: second, relabel_configs: [{source_labels: [owner], target_label: team}]}
`); err != nil {
		t.Fatal(err)
	}
	setup := s.Current()
	for i, want := range []string{"null", "(.*)"} {
		if got := setup.Config.ScrapeConfigs[i].RelabelConfigs[0].Regex.String(); got != want {
			t.Errorf("job %d has the regex %q, want %q", i, got, want)
		}
	}
}
