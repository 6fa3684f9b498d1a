package finder_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/targetgroup"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig/finder"
)

// scripted is a discovery that delivers the groups that the test sends it.
type scripted struct {
	discovery.StaticConfig
	groups chan []*targetgroup.Group
}

func (d scripted) NewDiscoverer(discovery.DiscovererOptions) (discovery.Discoverer, error) {
	return d, nil
}

func (d scripted) Run(ctx context.Context, up chan<- []*targetgroup.Group) {
	defer close(d.groups) // panics if it ran twice
	for {
		select {
		case <-ctx.Done():
			return
		case groups := <-d.groups:
			up <- groups
		}
	}
}

func group(source string) *targetgroup.Group {
	return &targetgroup.Group{Source: source, Targets: []model.LabelSet{{model.AddressLabel: "host:1"}}}
}

func TestSetsFollowTheirDiscoveries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, err := finder.New(slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		expect := func(want string) {
			t.Helper()
			<-f.Updates()
			var all []string
			for set, groups := range f.Groups() {
				for _, g := range groups {
					all = append(all, set+"/"+g.Source)
				}
			}
			slices.Sort(all)
			if strings.Join(all, " ") != want {
				t.Fatalf("found %v, want %s", all, want)
			}
			select {
			case <-f.Updates():
				t.Fatal("news without a change")
			case <-time.After(time.Hour):
			}
		}
		shared := scripted{groups: make(chan []*targetgroup.Group)}
		f.Use(t.Context(), map[string]discovery.Configs{"a": {shared}})
		select {
		case <-f.Updates():
			t.Fatal("an update before a discovery has delivered")
		case <-time.After(time.Hour):
		}
		f.Use(t.Context(),
			map[string]discovery.Configs{"a": {shared, discovery.StaticConfig{group("0")}}, "b": {shared}})
		expect("a/0")
		shared.groups <- []*targetgroup.Group{group("x"), nil}
		shared.groups <- []*targetgroup.Group{group("y")}
		expect("a/0 a/x a/y b/x b/y")
		shared.groups <- []*targetgroup.Group{{Source: "x"}}
		expect("a/0 a/y b/y")
		f.Use(t.Context(), map[string]discovery.Configs{"c": {shared}})
		expect("c/y")
		f.Use(t.Context(), nil)
		expect("")
		<-shared.groups // It has ended.
	})
}

func TestManyTargetsAreAnnouncedLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, err := finder.New(slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		d := scripted{groups: make(chan []*targetgroup.Group)}
		f.Use(t.Context(), map[string]discovery.Configs{"a": {d}})
		change := func(targets int, want time.Duration) {
			t.Helper()
			began := time.Now()
			d.groups <- []*targetgroup.Group{{Source: "x", Targets: make([]model.LabelSet, targets)}}
			<-f.Updates()
			f.Groups()
			if got := time.Since(began); got != want {
				t.Errorf("%d targets were announced after %v, want %v", targets, got, want)
			}
		}
		change(10, 250*time.Millisecond)
		change(2000, 250*time.Millisecond)
		change(50_000, 2*time.Second)
		change(50_001, 5*time.Second)
		time.Sleep(time.Minute)
		change(50_002, 250*time.Millisecond)
	})
}

func TestGroupsAreSorted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, err := finder.New(slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		d := scripted{groups: make(chan []*targetgroup.Group)}
		f.Use(t.Context(), map[string]discovery.Configs{"a": {d}})
		for _, name := range "qwertzuiopasdfghjklyxcvbnm" {
			d.groups <- []*targetgroup.Group{group(string(name))}
		}
		<-f.Updates()
		var order strings.Builder
		for _, g := range f.Groups()["a"] {
			order.WriteString(g.Source)
		}
		if order.String() != "abcdefghijklmnopqrstuvwxyz" {
			t.Errorf("the order is %s", &order)
		}
	})
}
