package samplefile_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func TestColumnsOfOneName(t *testing.T) {
	o := samplefile.Options{Metric: "m"}
	f := func(content string, want ...string) {
		t.Helper()
		expectReadings(t, content, o, want...)
	}
	const paces = "time,pace,pace|2025-03-01,1.5,2.5|time,pace,pace|2025-03-02,--,3.5"
	f(paces, `01T00:00 m{column="pace (1)"} 1.5|01T00:00 m{column="pace (2)"} 2.5|02T00:00 m{column="pace (2)"} 3.5`)
	f("time,value,value|2025-03-01,1.5,2.5", "01T00:00 m 1.5", "01T00:00 m 2.5")
	f("time,value,value|2025-03-01,1.5,", "01T00:00 m 1.5")
	f("time,time,v|2025-03-01 10:00,2025-03-01 11:00,1.5", "01T10:00 m 1.5", "01T11:00 m 1.5")
	f("time,value,Value|2025-03-01,1.5,a", `01T00:00 m{Value="a"} 1.5`)
	f("time,v,host,host|2025-03-01,1.5,a,b", `01T00:00 m{host (1)="a",host (2)="b"} 1.5`)
	f("time,v,host,Host|2025-03-01,1.5,a,b", `at once: 01T00:00 m{Host="b",host="a"} 1.5`)
	f("time,v,x,x|2025-03-01,1.5,,", "at once: 01T00:00 m 1.5")

	o.Values = []string{"pace"}
	f(paces, "01T00:00 m 1.5", "01T00:00 m 2.5|02T00:00 m 3.5")
	o.Values = []string{"PACE (2)"}
	f(paces, "at once: 01T00:00 m 2.5|02T00:00 m 3.5")
	o.Values = []string{"pace (3)"}
	f(paces, `at once: --value: is "pace (3)"`)
	o.Values = []string{"pace (2)"}
	f("time,pace,pace (2)|2025-03-01,1.5,2.5", "at once: 01T00:00 m 2.5")
}

// TestNumberedNamesSelectTheirColumn gives each cell the number of its column.
func TestNumberedNamesSelectTheirColumn(t *testing.T) {
	plain := options(t)
	property.Check(t, func(r *rapid.T) {
		names := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c (km)"}), 1, 8).Draw(r, "names")
		at := rapid.IntRange(0, len(names)-1).Draw(r, "at")
		cells, same, number := []string{"2025-03-01"}, 0, 0
		for i, name := range names {
			cells = append(cells, fmt.Sprint(i, ".5"))
			if name == names[at] {
				same++
			}
			if i == at {
				number = same
			}
		}
		o := plain
		o.Values = []string{names[at]}
		if same > 1 {
			o.Values[0] += fmt.Sprintf(" (%d)", number)
		}
		got, _ := read("time,"+strings.Join(names, ",")+"\n"+strings.Join(cells, ","), o)
		if want := fmt.Sprint("2025-03-01T00:00 m ", at, ".5"); got != want {
			r.Fatalf("%q: got %s, want %s", o.Values, got, want)
		}
	})
}
