package upload

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// rowsOf parses words of the form TAGS/MILLISECOND/VALUE/ID, with tags such as a1b2 for a=1, b=2. A | ends a file.
func rowsOf(text string) (rows []row) {
	for source, file := range strings.Split(text, "|") {
		for line, word := range strings.Fields(file) {
			r := row{Mode: merge.Union, Source: uint32(source), Line: uint32(line + 1)}
			var tags, id string
			_, _ = fmt.Sscan(strings.ReplaceAll(word, "/", " "), &tags, &r.At, &r.Value, &id)
			var pairs []string
			for ; tags != ""; tags = tags[2:] {
				pairs = append(pairs, fmt.Sprintf("%s=%q", tags[:1], tags[1:2]))
			}
			r.Series, _ = metric.ParseSeriesKey("m{" + strings.Join(pairs, ",") + "}")
			r.At *= metric.Millisecond
			r.ID, _ = metric.NewEventID([]byte(id))
			rows = append(rows, r)
		}
	}
	return rows
}

// outcomeOf uploads an input with limits that need the spool, and names what was found.
func outcomeOf(t *testing.T, stored string, in input) string {
	t.Helper()
	s := newServer()
	s.scanned = rowsOf(stored)
	l := limits{runBytes: 150, requestRows: 3, tiesMax: 9, othersMax: 99}
	reply, err := uploader{s, &memorySpool{}, l}.Upload(t.Context(), in)
	if stop, is := errors.AsType[*inbound.DoublingError](err); is && len(s.requests) == 0 {
		names := []string{"", "two values", "known ID", "doubtful", "other source", "shared", "elsewhere"}
		switch m := stop.Matches; {
		case stop.Doubling == inbound.Overlap:
			return fmt.Sprintf("%+v %v for %v", stop.Overlaps, m.Row.Value, m.Other.Value)
		case stop.Doubling == inbound.Revision:
			return describeDiff(stop.Diff)
		case stop.Doubling == inbound.OtherZone:
			return fmt.Sprint("stored with ", stop.StoredOffset)
		case stop.Doubling >= inbound.SharedID:
			return fmt.Sprintf("%s %d from line %d", names[stop.Doubling], m.Count, m.Row.Line)
		}
		return fmt.Sprint(names[stop.Doubling], stop.Matches.Tags, strings.Join(s.removed, ", "))
	} else if err != nil {
		t.Fatal(err)
	}
	words := s.removed
	all := []inbound.Matches{reply.RepeatedInFile, reply.RepeatedAcrossFiles}
	for i, m := range all {
		if m.Count > 0 {
			name := []string{"repeated", "overlap"}[i]
			words = append(words, fmt.Sprintf("%s %d from line %d", name, m.Count, m.Row.Line))
		}
	}
	return strings.Join(words, ", ")
}

func TestKnownIDs(t *testing.T) {
	var identity inbound.ImportIdentity
	f := func(stored, files, want string) {
		t.Helper()
		if got := outcomeOf(t, stored, input{read: rowsOf(files), identity: identity}); got != want {
			t.Errorf("%s over %s with %+v: %q, want %q", files, stored, identity, got, want)
		}
	}
	f("a1/0/5/x", "a1/0/5/x a2/0/5/y", "")
	f("a1/0/5/x", "a2/0/5/x", "known ID[a]")
	f("a1/250/5/x", "a1/0/5/x", "known ID[]")
	f("a1/750/5/x", "a1/1000/5/x", "known ID[]")
	f("a1/0/5/x", "a1/0/5/y a1/5000/5/x", "elsewhere 1 from line 2")
	f("a1/0/5/x", "a1/5000/5/x", "")
	f("a1/0/5/x", "a1/0/5/x a1/5000/-5/x", "")
	f("a1/0/5/x a2/0/5/x", "a2/0/5/x", "")
	f("", "a1/0/5/x a1/0/6/x", "two values[]")
	f("", "a1/0/5/x a1/0/5/y a1/0/5/x | a1/0/5/y", "repeated 1 from line 3, overlap 1 from line 1")
	f("", "a1/0/5/x a2/0/6/x", "shared 1 from line 2")
	f("", "a1/0/5/x | a2/0/5/x", "known ID[a]")
	f("", "a1/0/5/x | a1/5000/5/x", "")

	identity.NamedTags = []string{"a"}
	f("a1/0/5/x", "a2/0/5/x", "")
	f("b1/0/5/x", "a2b1/0/5/x", "known ID[a]")
	f("a1b1/0/5/x a2b1/0/5/x", "a2b2/0/5/x", "known ID[b]")

	identity.Moves = true
	f("a1b1/0/5/x a2b1/0/5/x", "a2b2/0/5/x", `m{a="2",b="1"}[]`)
	f("a2b1/0/5/x a2b2/0/5/x", "a2b2/0/5/x", `m{a="2",b="1"}[]`) // after an interruption
	f("a1/0/5/x", "a1b1/0/5/x", `m{a="1"}[b]`)
	f("a1/0/5/x", "a1/0/5/y a1/5000/5/x", `m{a="1"}[]`)
	f("a1/0/5/x", "a1/0/5/y a1/5000/-5/x", "elsewhere 1 from line 2") // a refund
	f("b1/0/5/x", "b1/0/5/y b2/5000/5/x", "elsewhere 1 from line 2")

	identity = inbound.ImportIdentity{IsNew: true}
	f("a1/0/5/x", "a2/0/5/x", "")
}

func TestMoveNeedsEvidence(t *testing.T) {
	identity := inbound.ImportIdentity{NamedTags: []string{"n"}}
	f := func(stored, file, want, wantMoving string) {
		t.Helper()
		for moves, want := range map[bool]string{false: want, true: wantMoving} {
			identity.Moves = moves
			if got := outcomeOf(t, stored, input{read: rowsOf(file), identity: identity}); got != want {
				t.Errorf("%s over %s with %+v: %q, want %q", file, stored, identity, got, want)
			}
		}
	}
	stops := func(stored, file, want string) {
		t.Helper()
		f(stored, file, want, want)
	}
	stops("a1/0/5/x", "a2/0/7/x", "doubtful[a]")
	stops("a1/0/5/x", "a2/0/-5/x", "doubtful[a]")
	stops("a1/0/5/x a1/0/6/y", "a2/0/5/x a2/0/7/y", "doubtful[a]")
	stops("a1/0/5/x a2/0/5/x", "a3/0/5/x", "doubtful[a]")
	stops("a1/0/5/x", "a2/0/5/x a3/0/5/x", "doubtful[a]")
	f("a1/0/5/x a2/0/7/x", "a2/0/7/x", "", "doubtful[a]")
	f("a1/0/5/x a2/0/7/x", "a2/0/5/x", "", "doubtful[a]") // The row would be a conflict.
	f("a1/0/5/x", "a1/0/5/y a1/5000/7/x", "elsewhere 1 from line 2", "doubtful[]")

	stops("a1/0/5/x a1/0/6/y", "a2/0/5/x", "other source[a]")
	stops("a1b1/0/5/x a1b2/0/6/y", "a2b1/0/5/x", "other source[a]")
	stops("a1/0/5/x a1/0/6/y", "a2/0/5/x a2/5000/6/y", "other source[a]")
	stops("b1/0/5/x b2/0/6/y", "a2b1/0/5/x", "other source[a]")
	f("a1/0/5/x a1/0/6/z", "a1/0/5/y a1/5000/5/x", "elsewhere 1 from line 2", "other source[]")

	f("a1/0/5/x a1/0/6/y", "a2/0/5/x a1/0/6/y", "known ID[a]", `m{a="1"}[]`)
	f("a1/0/5/x a1/1/6/y a3/0/7/z", "a2/0/5/x", "known ID[a]", `m{a="1"}[]`)
	f("a1n1/0/5/x a1n2/0/6/y", "a2n1/0/5/x", "known ID[a]", `m{a="1",n="1"}[]`)
	f("a1/0/5/x a2/0/-5/x a3/0/5/x", "a2/0/-5/x a3/0/5/x", "", `m{a="1"}[]`)
}

// TestCorrectedNamedTag has the named columns p and s, as for product and shop, and the changing column c.
func TestCorrectedNamedTag(t *testing.T) {
	identity := inbound.ImportIdentity{NamedTags: []string{"p", "s"}}
	identity.Sources.Named = identity.NamedTags
	f := func(stored, file, want, wantMoving string) {
		t.Helper()
		for moves, want := range map[bool]string{false: want, true: wantMoving} {
			identity.Moves = moves
			if got := outcomeOf(t, stored, input{read: rowsOf(file), identity: identity}); got != want {
				t.Errorf("%s over %s with %+v: %q, want %q", file, stored, identity, got, want)
			}
		}
	}
	// The second shop has an order with the ID, time and value of one of the first shop.
	const first = "s1/0/5/x s1/0/6/y s1/0/7/z"
	f(first, "s2/0/5/x s2/0/9/y", "", "")             // in an export of its own
	f(first, first+" s2/0/5/x", "", "")               // in an export of both shops
	f(first, "s2/0/5/x s1/0/8/v s1/0/9/w", "", "")    // among the new orders of both shops
	f(first+" s2/0/5/x", "s2/0/5/x s2/0/8/v", "", "") // a second time
	// Its own export repeats most orders of the first shop's product.
	f("p1s1/0/5/x p2s1/0/6/y p1s2/0/7/v p1s2/0/8/w", "p2s2/0/5/x p1s2/0/7/v p1s2/0/8/w", "", "")
	// The first shop's order has changed meanwhile, and another one is gone.
	f("c1s1/0/5/x c2s1/0/6/y c2s1/0/7/z", "c2s1/0/5/x c2s1/0/6/y c2s2/0/5/x", "known ID[c]", `m{c="1",s="1"}[]`)

	const corrected = "s2/0/5/x s1/0/6/y s1/0/7/z"
	f(first, corrected, "known ID[s]", `m{s="1"}[]`)
	f(first+" s2/0/5/x", corrected, "", `m{s="1"}[]`) // after an interruption
	f(first+" s1/0/8/v", corrected, "other source[s]", "other source[s]")
	f("p1s1/0/5/x p1s2/0/6/y", "p2s1/0/5/x p1s2/0/6/y", "known ID[p]", `m{p="1",s="1"}[]`)
}

func TestKnownIDsInAPipe(t *testing.T) {
	rows := rowsOf("a1/0/5/y a1/0/5/z a1/0/5/w a2/0/5/x")
	for i := range rows {
		rows[i].Mode = merge.Append
	}
	if got, want := outcomeOf(t, "a1/0/5/x", input{read: rows}), "known ID[a]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
