package notify_test

import (
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/ownership"
	"github.com/raftmetrics/raftmetrics/domain/shard"
)

type fixedView struct {
	notify.Owners
	view *ownership.View
}

func (f fixedView) View() *ownership.View { return f.view }

func TestRemovedGroups(t *testing.T) {
	shards, err := shard.NewMap(1, 1)
	if err != nil {
		t.Fatal(err)
	}
	registry := rules.NewRegistry()
	registry.Set("files", []rule.Group{testGroup})
	fromFile, fromAPI := rule.Key{File: "f", Name: "gone"}, rule.Key{File: rule.FileOfAPI("f"), Name: "gone"}
	f := func(name string, s situation, view *ownership.View, want ...rule.Key) {
		t.Helper()
		g := notify.Groups{Registry: registry, Owners: fixedView{view: view}, Shards: shards, Configuration: s}
		if got := g.Removed([]rule.Key{testGroup.Key(), fromFile, fromAPI}); !slices.Equal(got, want) {
			t.Errorf("%s: Removed=%v, want %v", name, got, want)
		}
	}
	f("all nodes are known", situation{}, &ownership.View{}, fromFile, fromAPI)
	f("a file does not load", situation{unloaded: true}, &ownership.View{})
	unknown := &ownership.View{}
	unknown.Unknown = 1
	f("a node is unknown", situation{}, unknown, fromAPI)
}
