package senders

import (
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/sender"
)

// TestStoredListKeepsItsKeys has every key that release 7f282547 stores.
func TestStoredListKeepsItsKeys(t *testing.T) {
	const stored = `{"entries":[{"job":"shop","instance":"1","by":1,"from":10,"to":20},` +
		`{"scope":"worker","by":2,"from":30,"to":40},{"database":"b","metric":"meter","by":1,"from":50,"to":60}],` +
		`"removals":3}`
	want := []sender.Entry{
		{Key: sender.Key{Job: "shop", Instance: "1"}, By: sender.ByAttributes, MixedFrom: 10, MixedTo: 20},
		{Key: sender.Key{Scope: "worker"}, By: sender.ByStartTime, MixedFrom: 30, MixedTo: 40},
		{Key: sender.Key{Database: "b", Metric: "meter"}, By: sender.ByAttributes, MixedFrom: 50, MixedTo: 60},
	}
	list, err := decode([]byte(stored))
	if err != nil || !slices.Equal(list.Entries(), want) || list.Removals() != 3 {
		t.Errorf("decode=%v with %d removals, %v, want %v with 3", list.Entries(), list.Removals(), err, want)
	}
	if encoded, err := encode(list); err != nil || string(encoded) != stored {
		t.Errorf("encode=%s, %v, want %s", encoded, err, stored)
	}
}
