package senders

import (
	"fmt"
	"slices"
	"testing"
)

func TestStoredListKeepsItsKeys(t *testing.T) {
	f := func(stored string, removals uint64, want ...string) {
		t.Helper()
		list, err := decode([]byte(stored))
		var got []string
		for _, e := range slices.Concat(list.Entries(), list.Remnants()) {
			got = append(got, fmt.Sprintf("%v %d %d %d %d %d", e, e.By, e.MixedFrom, e.MixedTo, e.RemovedAt, e.UsedAt))
		}
		if err != nil || !slices.Equal(got, want) || list.Removals() != removals {
			t.Errorf("decode=%q with %d removals, %v, want %q with %d", got, list.Removals(), err, want, removals)
		}
		if encoded, err := encode(list); err != nil || string(encoded) != stored {
			t.Errorf("encode=%s, %v, want %s", encoded, err, stored)
		}
	}
	// This has every key that release 7f282547 stores.
	f(`{"entries":[{"job":"shop","instance":"1","by":1,"from":10,"to":20},`+
		`{"scope":"worker","by":2,"from":30,"to":40},{"database":"b","metric":"meter","by":1,"from":50,"to":60}],`+
		`"removals":3}`, 3,
		`job "shop" of instance "1" 1 10 20 0 0`, `scope "worker" 2 30 40 0 0`,
		`metric "meter" of database "b" 1 50 60 0 0`)
	// This has those of level 9.
	f(`{"entries":[{"job":"api","by":2,"from":1,"to":2,"selector":1}],"removals":1,`+
		`"remnants":[{"job":"shop","by":1,"from":3,"to":4,"selector":1,"removed":5,"used":6}],`+
		`"selectors":[[{"key":"__name__","op":3,"values":["app_.*"]},{"key":"team","op":1,"values":["a","b"]}]]}`, 1,
		`job "api" within {__name__=~"app_.*", team=~"a|b"} 2 1 2 0 0`,
		`job "shop" within {__name__=~"app_.*", team=~"a|b"} 1 3 4 5 6`)

	for _, damaged := range []string{`{`, `{"entries":[{"selector":1}]}`, `{"selectors":[[]]}`} {
		if _, err := decode([]byte(damaged)); err == nil {
			t.Errorf("%s is decoded", damaged)
		}
	}
}
