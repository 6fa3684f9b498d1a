package samplefile_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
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
	for content, want := range map[string]string{
		"2025-03-01T10:00:07,20.5":                   "time,value",
		"1740787200.25;20,5;":                        "time,value",
		"2025-03-01,10:30,20.5":                      "date,time,value",
		"45000.5,3\n45001.5,4":                       "column1,column2",
		"2025-03-01,20.5°C,50%":                      "time,attic_2,attic_3",
		"attic,2025-03-01,20.5":                      "column1,time,column3",
		"2025-03-01,1\n2025-03-02,1\n2025-03-03,1,2": "time,column2,column3",
	} {
		o := options(t)
		o.Name, o.Metric = "attic.csv", ""
		if got, _ := read(content, o); !strings.HasSuffix(got, `--header "`+want+`"`) {
			t.Errorf("%q: %s; want --header %s", content, got, want)
		}
	}
}
