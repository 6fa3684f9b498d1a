package command

import (
	"fmt"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/domain/write"
)

// ruleFlags lists the rules that a Write can have, with their flags. A merge has the flags of write.Append, behind its
// mode (see merge.go). All other combinations of these flags are malformed.
var ruleFlags = [...]struct {
	rule  func(target.Slot) write.Rule // given the slot that follows flagSlot
	flags byte
}{
	{withoutSlot(write.Append), 0},
	{withoutSlot(write.Overwrite), flagReplace},
	{withoutSlot(write.KeepValues), flagReplace | flagKeepValues},
	{withoutSlot(write.KeepTies), flagKeepTies},
	{overwritingScrape, flagReplace | flagSlot},
	{write.Scrape, flagReplace | flagSlot | flagKeepValues},
}

func withoutSlot(rule write.Rule) func(target.Slot) write.Rule {
	return func(target.Slot) write.Rule { return rule }
}

func overwritingScrape(slot target.Slot) write.Rule { return write.Scrape(slot).WithoutKeepValues() }

// flagsOfRule returns the flags that stand for a rule.
func flagsOfRule(rule write.Rule) byte {
	if rule.IsMerge() {
		return 0
	}
	for _, row := range &ruleFlags {
		if row.rule(rule.Slot()).Outgoing() == rule.Outgoing() {
			return row.flags
		}
	}
	panic(fmt.Sprintf("no command has the rule %+v", rule))
}

// rule returns the rule that flags stand for, and reads its slot. They have no other flags than those of ruleFlags.
func (r *reader) rule(flags byte) write.Rule {
	var slot target.Slot
	if flags&(flagReplace|flagSlot) == flagReplace|flagSlot {
		slot = r.slot()
	}
	for _, row := range &ruleFlags {
		if row.flags == flags {
			return row.rule(slot)
		}
	}
	r.fail()
	return write.Append
}

// slot reads the slot of a scrape.
func (r *reader) slot() (s target.Slot) {
	s.From = metric.Timestamp(r.Varint())
	s.At = s.From + metric.Timestamp(r.Uvarint())
	s.Until = s.From + metric.Timestamp(r.Uvarint())
	succeeded := r.Byte()
	s.Succeeded = succeeded == 1
	if succeeded > 1 || !s.IsValid() {
		r.fail()
	}
	return s
}
