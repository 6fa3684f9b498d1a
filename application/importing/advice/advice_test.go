package advice_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/importing/advice"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// parse returns the table with these text columns and flags. Each word of lines has a day, a cost and the cells.
func parse(columns, lines string, flags ...string) (t table) {
	t.columns = strings.Fields(columns)
	for word := range strings.FieldsSeq(lines) {
		l, cells := line{cells: map[string]string{}}, strings.Split(word, ",")
		must(fmt.Sscan(cells[0]+" "+cells[1], &l.day, &l.cost))
		for i, column := range t.columns {
			l.cells[column] = cells[2+i]
		}
		t.lines = append(t.lines, l)
	}
	for _, flag := range flags {
		words := strings.Fields(flag)
		t = t.with(guess.Flag{Name: words[0], Values: words[1:]})
	}
	return t
}

// describe returns a line for each remedy.
func describe(remedies []guess.Remedy) string {
	var lines []string
	for _, r := range remedies {
		text := r.Meaning + ":"
		if d := r.Deletion; d != nil {
			text += fmt.Sprintf(" delete %d of %v in days %d-%d;", d.Samples, d.Tags, d.From/day, d.To/day)
		}
		if r.Obstacle != "" {
			text += " not, because " + r.Obstacle + ";"
		}
		words := []string{text}
		for _, flag := range r.Flags {
			words = append(words, "--"+flag.Name+"="+strings.Join(flag.Values, ","))
		}
		lines = append(lines, strings.Join(append(words, r.File), " "))
	}
	return strings.Join(lines, "\n")
}

// expect checks that each remedy has its wanted text.
func expect(t *testing.T, remedies []guess.Remedy, want ...string) {
	t.Helper()
	isRight := len(remedies) == len(want)
	for i := range min(len(remedies), len(want)) {
		isRight = isRight && strings.Contains(describe(remedies[i:i+1]), want[i])
	}
	if !isRight {
		t.Errorf("got\n%s\nwant\n%s", describe(remedies), strings.Join(want, "\n"))
	}
}

func TestStops(t *testing.T) {
	f := func(stored, input table, want ...string) {
		t.Helper()
		remedies, _ := (&server{samples: stored.rows()}).imports(t.Context(), input)
		expect(t, remedies, want...)
	}
	const named, further, again = "--tag=source=NAME", "further ones", "--again"

	// Rows without IDs.
	plain := parse("kind", "1,5,a 2,6,a")
	owned := parse("kind owner", "1,5,a,red 2,6,a,blue")
	f(plain, owned, "deletes the 2 samples that it lacks): --sync=true", named+" --source=source", further, again)
	f(owned, plain, "--source=owner", "another form: delete 2 of [{kind a}] in days 1-2; --tag=kind --value=cost",
		named, further, again)
	f(plain, parse("kind", "1,5,a 2,7,a"), "--sync=true", "--replace=true", named, further, again)
	f(
		plain,
		parse("kind", "1,7,b 2,8,b"),
		"--source=kind",
		"state that with --sync, --from and --to",
		named,
		further,
		again,
	)
	f(parse("room", "1,5,attic 2,6,attic"), parse("room", "1,5,loft 2,6,loft"),
		"--source=room", "delete 2 of [{room attic}]", named, further, again)
	events := parse("order", "1,5,x 2,6,y", "id order")
	f(events, plain, "IDs with --id", named, further, again)
	f(parse("order", "1,5,x 2,6,y"), events, "delete 2 of [] in days 1-2", named, further, again)

	// IDs.
	items := parse("order", "1,5,x 1,6,x", "id order")
	f(table{}, items, "items that all count: --tag= --value=cost --id= --replace=")
	f(events, items)
	open := parse("order status", "1,5,x,open", "id order")
	f(open, parse("order status", "1,5,x,paid", "id order"),
		"--move=true", "status of an event never changes: --source=status")
	f(open, parse("order status", "1,7,x,paid", "id order"),
		"status of an event never changes: --source=status", "rm --id")
	f(open, parse("order status channel", "1,5,x,open,web", "id order"),
		"stored series: --tag=status --value=cost", "--move=true", again)

	const add = "items or refunds: --add=true"
	f(table{}, parse("order status", "1,5,x,open 1,6,x,paid", "id order"),
		"second file", "never changes: --source=status", add)
	f(open, parse("order status", "0,1,y,open 2,5,x,open", "id order"), "--move=true", add)
	f(open, parse("order status", "0,1,y,open 2,7,x,open", "id order"), "rm --id", add)
}

func TestEventsInTwoFiles(t *testing.T) {
	s := &server{}
	input := parse("order status", "1,5,x,open 1,5,x,paid", "id order")
	input.server = s
	input.change = func(s *inbound.ImportSummary) { s.Files = []string{"old.csv", "new.csv"} }
	stop := &inbound.DoublingError{
		Doubling: inbound.KnownID,
		Matches:  inbound.Matches{Count: 1, Row: input.rows()[1], Other: input.rows()[0], Tags: []string{"status"}},
	}
	expect(t, advice.New(s).AdviseStop(t.Context(), input, stop),
		"--move=true old.csv", "--move=true new.csv", "different events")
	stop.Matches.Row.Value++
	expect(t, advice.New(s).AdviseStop(t.Context(), input, stop), "different events")
}

func TestObstaclesToADeletion(t *testing.T) {
	f := func(s *server, change func(*inbound.ImportSummary), want ...string) {
		t.Helper()
		input := parse("kind", "1,5,a 2,6,b", "add true")
		input.change = func(summary *inbound.ImportSummary) {
			summary.Extensions.Tags = []guess.Choice{guess.NewChoice("local", "tag", "kind")}
			change(summary)
		}
		remedies, _ := s.imports(t.Context(), input)
		expect(t, remedies, want...)
	}
	same := func(*inbound.ImportSummary) {}
	f(&server{}, same, "local: delete 2 of [] in days 1-2; --tag=kind")
	f(&server{samples: parse("kind", "1,7,c").rows()}, same, "delete 2 of [{kind a} {kind b}]")
	f(&server{samples: parse("kind", "1,7,b").rows()}, same, "select 3 samples, of which the input has 2")
	f(&server{countErr: errors.New("forbidden")}, same, "cannot be counted: forbidden")
	f(&server{}, func(s *inbound.ImportSummary) { s.ClosedBefore = new(2 * day) }, "closed for the archive")
	f(&server{}, func(s *inbound.ImportSummary) { s.IsRereadable = false })
	f(&server{}, func(s *inbound.ImportSummary) { s.IsNew = true })
	f(&server{}, func(s *inbound.ImportSummary) { s.IsDryRun = true }, "local: --tag=kind")
	f(&server{}, func(s *inbound.ImportSummary) { s.IsDryRun, s.Present = true, 1 }, "this is a dry run")
}

func TestOneCommandSettlesAllDoubts(t *testing.T) {
	doubt := func(choices ...guess.Choice) error {
		return &guess.DoubtError{Problem: errors.New("unclear"), Choices: choices}
	}
	s := &server{}
	input := table{server: s, try: func(c guess.Choice) error {
		switch {
		case c.Flags[0].Values[0] == "Shipped":
			return errors.New("line 3 has no time")
		case !c.Sets("metric"):
			return doubt(guess.NewChoice("to name it", "metric", "bill"))
		}
		return nil
	}}
	stop := doubt(guess.NewChoice("if ordered", "time", "Ordered"), guess.NewChoice("if shipped", "time", "Shipped"))
	f := func(change func(*inbound.ImportSummary), want ...string) {
		t.Helper()
		input.change = change
		expect(t, advice.New(s).AdviseStop(t.Context(), input, stop), want...)
	}
	const broken = "if shipped, correct or remove this first: line 3 has no time:"
	f(nil, "if ordered, and to name it: --time=Ordered --metric=bill", broken)
	f(func(s *inbound.ImportSummary) { s.Files = []string{"a", "b"} }, "file={file}", broken)
	f(func(s *inbound.ImportSummary) { s.IsRereadable = false }, "--time=Ordered --metric=bill", broken)
	f(func(s *inbound.ImportSummary) { s.Stored = 1 })
}
