package bootstrap

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/application/monitoring"
)

// TestPrometheusFileIsReloaded starts a node with an invalid file, and fixes it. Then rule files appear, and one of
// them becomes invalid.
func TestPrometheusFileIsReloaded(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	put := func(name, content string) {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	put("prometheus.yml", "global: {scrape_interval: often}")
	n := newNode(t, map[string]string{
		"STORAGE": "memory", "PROMETHEUS_CONFIG": filepath.Join(folder, "prometheus.yml"), "BIND_ADDR": "127.0.0.1",
	})
	defer func() {
		if err := n.close.run(); err != nil {
			t.Error(err)
		}
	}()
	if reasons := n.reloader.RejectedFiles(); len(reasons) != 1 {
		t.Fatalf("rejected files %q, want one", reasons)
	}
	look := func(want int) {
		t.Helper()
		changed := n.setup.Changed()
		n.reloader.PollFiles()
		n.reloader.PollFiles()
		select {
		case <-changed:
		default:
			t.Fatal("the change was not seen")
		}
		if files := n.setup.Current().RuleFiles; len(files) != want {
			t.Errorf("rule files %v, want %d", files, want)
		}
	}
	evaluated := func(rejected int, want ...string) {
		t.Helper()
		var names []string
		groups, _ := n.registry.Groups()
		for _, g := range groups {
			names = append(names, g.Key().String())
		}
		if reasons := n.reloader.RejectedFiles(); !slices.Equal(names, want) || len(reasons) != rejected {
			t.Errorf("groups %q, rejected %q, want %q and %d", names, reasons, want, rejected)
		}
	}
	put("prometheus.yml", "rule_files: [rule*.yml]\nstorage: {}")
	look(0)
	if found := n.findIgnoredConfig(); found !=
		"parts of PROMETHEUS_CONFIG are ignored: line 2: storage has no effect here; "+
			"no file matches rule*.yml" {
		t.Errorf("found %q", found)
	}
	evaluated(0)
	put("rules.yml", "groups: [{name: a, rules: [{record: x, expr: y}]}]")
	look(1)
	evaluated(0, "rules.yml;a")
	put("rules.yml", "groups: [{name: b, rules: [{record: x, expr: y(}]}]")
	put("rules2.yml", "groups: [{name: c}]")
	look(2)
	evaluated(1, "rules.yml;a", "rules2.yml;c")
	if reason := n.reloader.RejectedFiles()[0]; !strings.Contains(reason, "rules.yml: 1:") {
		t.Errorf("the reason %q names no line", reason)
	}
	put("rules.yml", "groups: []")
	look(2)
	evaluated(0, "rules2.yml;c")
	n.reloader.PollFiles()
	if before := n.setup.Current(); before == nil || before.Digest == "" {
		t.Errorf("setup %+v", before)
	}
}

// TestBrokenFilesKeepWhatWasRunning breaks an included file and a rule file in several ways.
func TestBrokenFilesKeepWhatWasRunning(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	put := func(name, content string) { check(os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600)) }
	dangle := func(name string) {
		check(os.RemoveAll(filepath.Join(folder, name)))
		check(os.Symlink("nowhere", filepath.Join(folder, name)))
	}
	check(os.Mkdir(filepath.Join(folder, "jobs"), 0o750))
	put("prometheus.yml", "rule_files: [rule*.yml]\nscrape_config_files: [jobs/*.yml]")
	put("jobs/a.yml", "scrape_configs: [{job_name: a, bearer_token_file: token}]")
	put("rules.yml", "groups: [{name: g}]")
	dangle("rules-lock.yml")
	n := newNode(t,
		map[string]string{"STORAGE": "memory", monitoring.OptionPrometheus: filepath.Join(folder, "prometheus.yml")})
	defer func() { check(n.close.run()) }()
	expect := func(reason string) {
		t.Helper()
		n.reloader.PollFiles()
		n.reloader.PollFiles()
		jobs := n.setup.Current().Config.ScrapeConfigs
		groups, _ := n.registry.Groups()
		if found := n.find("file_refused"); len(jobs) != 1 || len(groups) != 1 || !strings.Contains(found, reason) {
			t.Fatalf("%d jobs, %d groups, problem %q, want 1, 1 and %s", len(jobs), len(groups), found, reason)
		}
		got := jobs[0].HTTPClientConfig.Authorization.CredentialsFile
		if want := filepath.Join(folder, "jobs/token"); got != want {
			t.Errorf("the token is in %s, want %s", got, want)
		}
	}
	expect("rules-lock.yml")
	put("jobs/a.yml", "scrape_configs: [")
	expect("jobs/a.yml: line 1")
	put("jobs/a.yml", "scrape_config: []")
	expect("jobs/a.yml: line 1: scrape_config is not supported; did you mean scrape_configs?")
	put("jobs/a.yml", "jobs: []")
	expect("expected scrape_configs")
	for _, name := range []string{"jobs/a.yml", "rules.yml"} {
		put(name, "")
		expect(name + ": the file has become empty")
	}
	dangle("jobs/a.yml")
	expect("jobs/a.yml: no such file")
	dangle("rules.yml")
	expect("rules.yml: no such file")
}

func TestLogOfPrometheusHasNoPasswords(t *testing.T) {
	var log strings.Builder
	n := &Node{logger: zerolog.New(&log)}
	n.slogger().With("job", "a").Error("failed", "err", errors.New(`Get "http://me:hunter2@host/?token=hunter2": EOF`))
	if got := log.String(); strings.Contains(got, "hunter2") || !strings.Contains(got, "me:xxxxx@host") {
		t.Errorf("logged %s", got)
	}
}
