package samplefile_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/guess"
)

func TestGivenHeader(t *testing.T) {
	f := func(header, content, want string) {
		t.Helper()
		o := options(t)
		o.Metric = ""
		var err error
		if o.Header, err = samplefile.ParseHeader(header); err != nil {
			t.Fatal(err)
		}
		got, _ := read(strings.ReplaceAll(content, "|", "\n"), o)
		if got = strings.ReplaceAll(got, "\n", "|"); got != want {
			t.Errorf("--header %s: %q\n got %s\nwant %s", header, content, got, want)
		}
	}
	const rows, both = "2025-03-01,20.5|2025-03-02,21", "2025-03-01T00:00 c 20.5|2025-03-02T00:00 c 21"
	for _, above := range []string{"", "\ufeff", "|", "# attic, north|", "Attic|", "sep=,|", "time,c|", "Zeit,Grad|"} {
		f("time, c", above+rows, both)
	}
	f("time,c", "2025-03-01;20,5|2025-03-02;21,0", both)
	f("time,c", "Mar 1, 2025;20,5|Mar 2, 2025;21,0", both)
	f("time,c", "1740787200\t20.5\t|1740873600\t21\t", both)
	f("time,,,c", "2025-03-01,7,x,20.5|2025-03-02,9,y,21", both)
	f("date,time,room,c", "2025-03-01,10:30,attic,1", `2025-03-01T10:30 c{room="attic"} 1`)
	f("time,c,h", rows+",50", both+"|2025-03-02T00:00 h 50")
	f("time,c", rows+",50", "line 2 has 3 cells; expected 2, as the columns have names in --header")
	f("date,time,c", rows, "--header: has 3 names; expected 2, one for each column")
	for _, text := range []string{"", "time", "time;c", `time,"c`, "a,b\nc,d"} {
		if names, err := samplefile.ParseHeader(text); err == nil {
			t.Errorf("ParseHeader(%q)=%q, want an error", text, names)
		}
	}
}

func TestOfferedHeader(t *testing.T) {
	f := func(name, content, want string) {
		t.Helper()
		o := options(t)
		o.Name = name
		_, err := samplefile.Stream(strings.NewReader(content), o, inMemory)
		d, is := errors.AsType[*guess.DoubtError](err)
		if !is || len(d.Choices) != 1 {
			t.Fatalf("%q: %v, want one choice", content, err)
		}
		if got := d.Choices[0].Flags[0]; got.Name != "header" || got.Values[0] != want {
			t.Errorf("%s with %q: %v, want --header %s", name, content, got, want)
		}
	}
	const row = "2025-03-01T10:00:07,20.5"
	for _, name := range []string{"logs/attic.csv", "attic_2025-03-01.csv.gz", "20250301-attic.log", "attic.log.1"} {
		f(name, row, "time,attic_value")
	}
	f("room 1201, left.csv", row, "time,room_1201_left_value")
	f("2025-03-01.csv", row, "time,log_value")
	f("-", "1740787200.25;20,5;", "time,log_value")
	f("a", "2025-03-01,10:30,20.5", "date,time,a_value")
	f("a", "45000.5,3\n45001.5,4", "a_1,a_2")
	f("a", "attic,2025-03-01,20.5", "a_1,time,a_3")
	f("a", "2025-03-01,1\n2025-03-02,1\n2025-03-03,1,2", "time,a_2,a_3")
}
