package apply_test

import (
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/application/apply"
	"github.com/raftmetrics/raftmetrics/application/command"
)

// TestAKeyIsRecordedWithItsSamples: both or neither, and a retry gets the record.
func TestAKeyIsRecordedWithItsSamples(t *testing.T) {
	r := newRig(t, apply.Limits{})
	r.seriesMax = 2
	s := r.register()
	r.verdict(keyed(at(s, 1, 1), opening("k", 1), 1, "a", "b", "c"), command.SeriesLimit)
	first := keyed(at(s, 2, 1), opening("k", 2), 1, "a", "b") // nothing is stored under the key yet
	r.verdict(first, command.Applied)
	for _, again := range [][]byte{
		first, keyed(at(s, 3, 1), opening("k", 2), 1, "a", "b"), keyed(at(s, 3, 1), opening("k", 2), 1, "a", "b"),
	} {
		got := r.verdict(again, command.KeyKnown).Key
		if !got.IsWhole() || got.Stored != 2 || got.Received != 1000 {
			t.Fatalf("record %+v", got)
		}
	}
	r.verdict(keyed(at(s, 4, 1), opening("k", 3), 1, "a"), command.KeyReused)
	part := opening("other", 1)
	part.Whole = false
	r.verdict(keyed(at(s, 5, 1), part, 2, "a"), command.Applied)
	if got := r.verdict(keyed(at(s, 6, 1), part, 2, "a"), command.KeyKnown).Key; got.IsWhole() || !got.Finished {
		t.Fatalf("record %+v of a part", got)
	}
	r.machine.Cut(0)
	r.open()
	r.verdict(keyed(at(s, 7, 1), part, 2, "a"), command.KeyKnown)
	r.verdict(keyed(at(s, 8, 1), opening("k", 2), 1, "a", "b"), command.KeyKnown)
	r.wantSamples("a 7 1", "b 7 1", "a 7 2")
}

func TestAnOpeningLivesAnHour(t *testing.T) {
	r := newRig(t, apply.Limits{SessionIdleMax: 10 * apply.SessionIdleMaxDefault})
	s := r.register()
	first := keyed(at(s, 1, 1), opening("k", 1), 1, "a")
	r.verdict(first, command.Applied)
	r.now = apply.KeyAgeMaxDefault - time.Nanosecond
	r.verdict(first, command.KeyKnown)
	r.now += time.Nanosecond
	r.verdict(first, command.KeyExpired) // the session knows that it was applied
	r.verdict(keyed(at(s, 2, 1), opening("k", 2), 2, "a"), command.Applied)
	r.wantSamples("a 7 1", "a 7 2")
}

func TestOpeningsAreCappedAndMayOnlyLookUp(t *testing.T) {
	r := newRig(t, apply.Limits{KeysMax: 1})
	s := r.register()
	lookup := opening("a", 1)
	lookup.OnlyKnown = true
	r.verdict(keyed(at(s, 1, 1), lookup, 1, "a"), command.Expired)
	r.verdict(keyed(at(s, 2, 1), opening("a", 1), 1, "a"), command.Applied)
	r.cutoff = 8 // the sample is too old by now
	r.verdict(keyed(at(s, 3, 1), lookup, 1, "a"), command.KeyKnown)
	r.verdict(keyed(at(s, 4, 1), opening("b", 1), 1, "a"), command.KeysFull)
	r.wantSamples("a 7 1")
}

// TestKeysAreFoundInAnyShard tests the lookup that a registrar does.
func TestKeysAreFoundInAnyShard(t *testing.T) {
	r := newRig(t, apply.Limits{})
	s := r.register()
	r.verdict(begin(at(s, 1, 1), "begun", 1), command.KeyKnown)
	r.verdict(keyed(at(s, 2, 1), opening("k", 1), 1, "a"), command.Applied)
	find := func(key string, digest byte, want command.Verdict) command.Outcome {
		t.Helper()
		got, err := r.machine.FindKey(t.Context(), command.KeyOf(key), command.Digest{digest})
		if err != nil || got.Verdict != want {
			t.Fatalf("FindKey(%s, %d)=%+v, %v, want verdict %d", key, digest, got, err, want)
		}
		return got
	}
	if got := find("begun", 1, command.KeyHeld).Key; got.Finished || got.Number != 1 {
		t.Errorf("record %+v", got)
	}
	if got := find("k", 1, command.KeyHeld).Key; !got.IsWhole() || got.Stored != 1 {
		t.Errorf("record %+v", got)
	}
	find("k", 2, command.KeyReused)
	find("unknown", 1, 0)
}
