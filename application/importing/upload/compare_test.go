package upload

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/revision"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func describeDiff(d *revision.Diff) string {
	findings := []string{"", "revised", "new IDs", "copy"}
	refusals := []string{
		"",
		"unrelated",
		"edge",
		"too many",
		"other source",
		"other keys",
		"events",
		"copied",
		"closed",
	}
	return fmt.Sprintf("%s +%d -%d%v%s", findings[d.Finding], d.New, d.Missing,
		slices.Concat(d.SourceKeys, d.OtherKeys), refusals[d.Refusal])
}

func TestSecondImports(t *testing.T) {
	var identity inbound.ImportIdentity
	f := func(stored, files, want string) {
		t.Helper()
		if got := outcomeOf(t, stored, input{read: rowsOf(files), identity: identity}); got != want {
			t.Errorf("%s over %s with %+v: %q, want %q", files, stored, identity, got, want)
		}
	}
	f("a1/1/5 a1/2/6", "a1/1/5 a1/2/6 a1/3/7", "")
	f("a1/1/5 a1/2/6 a1/3/7", "a1/1/5 a1/3/7", "")
	f("a1/1/5 a1/2/6", "a1/1/5 a2/2/6", "revised +1 -1[]")
	f("a1/1/5 a1/2/6", "a2/1/7 a2/2/8", "revised +2 -2[a]unrelated")
	f("a1/1/5 a1/1/6 a1/2/7", "a1/1/6 a1/2/7 a1/3/8", "revised +1 -1[]edge")
	f("a1/1/5 a1/2/6 a1/3/7 a1/4/8 a1/5/9", "a1/1/1 a1/5/9", "revised +1 -4[]too many")
	f("a1b1/1/5", "a1/1/5", "revised +1 -1[b]other keys")
	f("a1/1/5/x", "a1/1/5", "revised +1 -1[]events")
	f("a1/1/5/x a1/2/6/y", "a1/1/5/x a1/3/7", "")
	f("a1/1/5 a1/2/6", "a2/1/5/x a2/2/6/y", "new IDs +0 -2[]events")
	f("a1/1/5 a1/2/6", "a1/1/7/x a1/2/8/y", "")
	f("a1/5/9", "a1/1/5 a1/2/6 | a1/8/7 a1/9/8", "") // between the files

	// The range ends with the last second, minute or day of coarse times.
	f("a1/2500/5", "a1/1000/4 a1/2000/5", "revised +2 -1[]unrelated")
	f("a1/61000/5", "a1/0/4 a1/60000/5", "revised +2 -1[]unrelated")
	f("a1/120000/5", "a1/0/4 a1/60000/5", "")
	f("a1/7200000/5", "a1/0/5", "revised +1 -1[]edge")

	identity.Sources.Constant = []string{"c"}
	f("c1/1/5", "c2/1/5", "")
	f("a1/1/5 a1/2/6", "a1c2/1/7 a1c2/2/6", "")
	f("a1/1/5 a1/2/6", "a1c2/1/5 a1c2/2/6", "copy +2 -0[c]copied")
	f("a1/1/0 a1/2/0", "a1c2/1/0 a1c2/2/0", "")
	identity.Sources = revision.Keys{Declared: []string{"a", "b"}}
	f("a1b2/1/5 b1/1/5", "a1b1/1/5 a2b2/1/5", "")

	identity = inbound.ImportIdentity{Syncs: true}
	f("a1/1/5 a1/2/6 a1/3/7 a1/4/8 a1/5/9 a1/6/1", "a1/1/5 a1/4/2 a1/6/1 a2/2/6", `m{a="1"} 2-3, m{a="1"} 5-5`)
	f("a1/1/5 a1/1/6", "a1/1/5", " +0 -1[]edge")
	identity.Period = revision.Period{From: new(metric.Timestamp(0)), To: new(second)}
	f("a1/0/5 a1/9/6 a1/1001/7", "a2/1/8 a2/2/9", `m{a="1"} 0-9`)
	identity.ClosedBefore = new(metric.Millisecond)
	f("a1/0/5", "a1/1/5", "revised +1 -1[]closed")
	f("a1/0/5 a1/2/6", "a1/0/5 a1/1/6", `m{a="1"} 2-2`)
}

// TestSyncLeavesTheInput expects, with any limits, the rows of the input and all samples of other sources and times.
func TestSyncLeavesTheInput(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		draw := func(label string, times []metric.Timestamp, sources ...string) []row {
			return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) row {
				tags := rapid.SampledFrom(sources).
					Draw(t, "source") +
					rapid.SampledFrom([]string{"", "t1", "t2"}).
						Draw(t, "tag")
				r := rowsOf(fmt.Sprint(tags, "/0/", rapid.IntRange(0, 2).Draw(t, "value")))[0]
				r.At = rapid.SampledFrom(times).Draw(t, "at")
				return r
			}), 20, 20).Draw(t, label)
		}
		inside := []metric.Timestamp{0, 1, 2, 20 * minute, 40 * minute}
		period := revision.Period{From: &inside[0], To: &inside[len(inside)-1]}
		s, rows := newServer(), draw("rows", inside, "s1")
		s.scanned = draw("stored", append([]metric.Timestamp{-1, 41 * minute}, inside...), "s1", "s1", "s2")
		for _, r := range s.scanned {
			s.values[slotOf(r)] = append(s.values[slotOf(r)], r.Value)
		}
		want := slices.Concat(rows, slices.DeleteFunc(slices.Clone(s.scanned), func(r row) bool {
			return strings.Contains(r.Series.Key(), `s="1"`) && period.Contains(r.At)
		}))
		l := limits{
			runBytes: rapid.IntRange(1, 4000).
				Draw(t, "run"),
			dictionaryBytes: rapid.IntRange(0, 1500).Draw(t, "series"),
			requestRows:     rapid.IntRange(1, 6).Draw(t, "request"),
			tiesMax:         20,
			othersMax:       rapid.IntRange(1, 30).Draw(t, "others"),
		}
		_, err := uploader{s, &memorySpool{}, l}.Upload(t.Context(), input{read: rows, identity: inbound.ImportIdentity{
			Syncs: true, Period: period, Sources: revision.Keys{Declared: []string{"s"}}, ColumnTags: []string{"t"},
		}})
		if stop, is := errors.AsType[*inbound.DoublingError](err); is {
			t.Fatalf("it stops: %s", describeDiff(stop.Diff))
		}
		for _, r := range want {
			i := slices.Index(s.values[slotOf(r)], r.Value)
			if i < 0 || err != nil {
				t.Fatalf("%v lacks %v; %v", slotOf(r), r.Value, err)
			}
			s.values[slotOf(r)] = slices.Delete(s.values[slotOf(r)], i, i+1)
		}
		for at, values := range s.values {
			if len(values) > 0 {
				t.Fatalf("%v keeps %v", at, values)
			}
		}
	})
}

func TestRenamedTagValues(t *testing.T) {
	identity := inbound.ImportIdentity{NamedTags: []string{"a", "c"}}
	identity.Sources = revision.Keys{Named: []string{"a"}, Constant: []string{"c"}}
	f := func(stored, file, want, wantMoving string) {
		t.Helper()
		for moves, want := range map[bool]string{false: want, true: wantMoving} {
			identity.Moves = moves
			if got := outcomeOf(t, stored, input{read: rowsOf(file), identity: identity}); got != want {
				t.Errorf("%s over %s with %+v: %q, want %q", file, stored, identity, got, want)
			}
		}
	}
	f("a1/0/5/x a3/0/6/y", "a2/0/5/x a3/0/6/y", "known ID[a]", `m{a="1"}[]`)
	f("a1/0/5/x a2/0/5/x", "a2/0/5/x", "", `m{a="1"}[]`) // after an interruption
	f("a1/0/5/x a1/0/6/y a1/0/7/z", "a2/0/5/x a2/0/6/y", "other source[a]", "other source[a]")
	f("a1/0/5/x a1/0/6/y", "a2/0/5/x a2/0/7/y", "", "") // two shops, and a coincidence
	f("a1c1/0/5/x", "a2c2/0/5/x", "", "")
}
