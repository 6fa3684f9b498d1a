package command_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raftmetrics/raftmetrics/application/command"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// sameRules compares the rules in columns.
var sameRules = cmp.Comparer(func(a, b write.Rule) bool { return a == b })

// bodyOf returns the body of the frame's command.
func bodyOf(f *command.Frame) []byte {
	_, body, _ := command.DecodeHeader(f.Seal(command.Header{Session: 1, Sequence: 1, Lowest: 1}))
	return slices.Clone(body)
}

func encodeRule(rule write.Rule, identity command.Identity) (outbound.Columns, []byte) {
	c := slotted()
	c.Rule = rule
	var f command.Frame
	f.EncodeWrite(identity, c)
	return c, bodyOf(&f)
}

// TestRulesKeepTheirBits has the first bytes that releases write for each rule.
func TestRulesKeepTheirBits(t *testing.T) {
	f := func(rule write.Rule, want ...byte) {
		t.Helper()
		c, body := encodeRule(rule, command.Identity{})
		if got := body[:len(want)]; !slices.Equal(got, want) {
			t.Errorf("%+v begins with %#x, want %#x", rule, got, want)
		}
		if _, got, err := new(command.Decoder).Write(command.Header{}, body); err != nil ||
			!cmp.Equal(got, c, sameRules) {
			t.Errorf("%+v came back as %+v, %v", c, got, err)
		}
	}
	slot := slotted().Rule.Slot()
	f(write.Append, 0x00)
	f(write.Overwrite, 0x02)
	f(write.KeepValues, 0x0A)
	f(write.KeepTies, 0x80)
	f(write.Scrape(slot).WithoutKeepValues(), 0x82)
	f(write.Scrape(slot), 0x8A)
	slot.Succeeded = false
	f(write.Scrape(slot), 0x8A)
	for mode := merge.Append; mode <= merge.History; mode++ {
		f(write.Merge(mode), 0xFF, byte(mode), 0x00)
	}
}

func TestOtherRulesAreMalformed(t *testing.T) {
	f := func(what string, body []byte) {
		t.Helper()
		if _, got, err := new(command.Decoder).Write(command.Header{}, body); !errors.Is(err, command.ErrMalformed) {
			t.Errorf("%s: %+v, %v, want it malformed", what, got.Rule, err)
		}
	}
	withFlags := func(rule write.Rule, at int, flags byte) []byte {
		_, body := encodeRule(rule, command.Identity{})
		body[at] = flags
		return body
	}
	slot := slotted().Rule.Slot()
	f("keeping values without replacing", withFlags(write.Append, 0, 0x08))
	f("keeping values and ties", withFlags(write.Append, 0, 0x88))
	f("a slot without replacing", withFlags(write.Scrape(slot), 0, 0x80))
	for _, flags := range []byte{0x02, 0x08, 0x0A, 0x80} {
		f("a merge with another rule", withFlags(write.Merge(merge.Union), 2, flags))
	}
	for _, rule := range []write.Rule{write.KeepValues, write.Scrape(slot), write.Scrape(slot).WithoutKeepValues()} {
		_, body := encodeRule(rule, command.Identity{Home: 1, Number: 1})
		f("a key that the rule excludes", body)
	}
	for _, at := range []metric.Timestamp{slot.From - 1, slot.Until} {
		_, body := encodeRule(write.Scrape(target.Slot{From: slot.From, At: at, Until: slot.Until}), command.Identity{})
		f("a scrape outside its slot", body)
	}
}
