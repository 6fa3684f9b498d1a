package finder_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/file"
	"github.com/prometheus/prometheus/discovery/targetgroup"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig/finder"
)

// polling is a discovery that acts on the words of a script each minute, as Prometheus' do: it logs "error", and
// delivers a group for each other word but "wait" and "panic". It cannot start while the script is empty.
type polling struct {
	discovery.StaticConfig
	script *atomic.Value
	starts *atomic.Int32
	logger *slog.Logger
}

func (d polling) NewDiscoverer(o discovery.DiscovererOptions) (discovery.Discoverer, error) {
	d.starts.Add(1)
	if d.script.Load() == "" {
		return nil, errors.New("no client")
	}
	d.logger = o.Logger
	return d, nil
}

func (d polling) Run(ctx context.Context, up chan<- []*targetgroup.Group) {
	for ctx.Err() == nil {
		for word := range strings.FieldsSeq(fmt.Sprint(d.script.Load())) {
			switch word {
			case "error":
				d.logger.Error("cannot refresh", "err", "500")
			case "wait":
				time.Sleep(700 * time.Millisecond)
			case "panic":
				panic("no networks")
			default:
				up <- []*targetgroup.Group{group(word)}
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Minute):
		}
	}
}

func TestFailingDiscoveryKeepsTargetsAndRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, err := finder.New(slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		d := polling{script: new(atomic.Value), starts: new(atomic.Int32)}
		d.script.Store("")
		f.Use(t.Context(), map[string]discovery.Configs{"job": {d}})
		step := func(script, groups, failure string) {
			t.Helper()
			d.script.Store(script)
			d.starts.Store(0)
			time.Sleep(5 * time.Minute)
			<-f.Updates()
			var found []string
			for _, g := range f.Groups()["job"] {
				found = append(found, g.Source)
			}
			slices.Sort(found)
			got := fmt.Sprint(f.Failures()["job"])
			if strings.Join(found, " ") != groups || !strings.HasSuffix(got, failure) {
				t.Errorf("%q: groups %v, failure %s, want %s and %s", script, found, got, groups, failure)
			}
			if starts := d.starts.Load(); starts > 15 {
				t.Errorf("%q: %d starts in five minutes", script, starts)
			}
		}
		step("", "", "no client")
		step("a b", "a b", "<nil>")
		step("error", "a b", "cannot refresh: 500")
		step("a error c", "a b c", "cannot refresh: 500")
		step("c", "c", "<nil>")
		step("panic", "c", "the discovery crashed: no networks")
		step("a b c", "a b c", "<nil>")
		step("error", "a b c", "cannot refresh: 500")

		d.script.Store("a wait b wait c")
		for f.Failures()["job"] != nil {
			<-f.Updates()
			if groups := f.Groups()["job"]; len(groups) != 3 {
				t.Fatalf("%d groups are left while a restarted discovery delivers them", len(groups))
			}
		}
	})
}

// firstFailure runs a discovery until it fails.
func firstFailure(t *testing.T, config discovery.Config) error {
	t.Helper()
	f, err := finder.New(slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	f.Use(t.Context(), map[string]discovery.Configs{"job": {config}})
	for deadline := time.After(time.Minute); f.Failures()["job"] == nil; {
		select {
		case <-f.Updates():
			f.Groups()
		case <-deadline:
			t.Fatal("the discovery does not fail")
		}
	}
	return f.Failures()["job"]
}

func TestTabInAFileOfTargetsIsNamed(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "targets.yml")
	if err := os.WriteFile(path, []byte("- targets:\n\t- a:1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	config := file.DefaultSDConfig
	config.Files = []string{path}
	if err := firstFailure(t, &config); !strings.Contains(err.Error(), "line 2 is indented with a tab") {
		t.Errorf("got %v, want the tab named", err)
	}
}

func TestRefreshIntervalOfZero(t *testing.T) {
	t.Parallel()
	err := firstFailure(t, &file.SDConfig{Files: []string{filepath.Join(t.TempDir(), "*.yml")}})
	if !strings.Contains(err.Error(), "refresh_interval is 0") {
		t.Errorf("got %v, want the field named", err)
	}
}

func TestEmptiedFileKeepsItsTargets(t *testing.T) {
	t.Parallel()
	f, err := finder.New(slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	path := filepath.Join(t.TempDir(), "targets.yml")
	put := func(text string) {
		if err := errors.Join(os.WriteFile(path+"~", []byte(text), 0o600), os.Rename(path+"~", path)); err != nil {
			t.Fatal(err)
		}
	}
	await := func(groups int, fails bool) {
		t.Helper()
		for deadline := time.After(time.Minute); len(f.Groups()["job"]) != groups || (len(f.Failures()) > 0) != fails; {
			select {
			case <-f.Updates():
			case <-deadline:
				t.Fatalf("groups %v, failures %v", f.Groups(), f.Failures())
			}
		}
	}
	put("[]")
	config := &file.SDConfig{Files: []string{path}, RefreshInterval: model.Duration(time.Second)}
	f.Use(t.Context(), map[string]discovery.Configs{"job": {config}})
	for _, confirm := range []func(){func() { put("[]") }, func() { f.SetReloads(1) }} {
		put("- targets: [a]")
		await(1, false)
		put("")
		await(1, true)
		confirm()
		await(0, false)
	}
}
