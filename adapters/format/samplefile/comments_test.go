package samplefile_test

import (
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
)

// TestRowsThatBeginWithHash gives tables whose lines are separated by |, and the values that they have.
func TestRowsThatBeginWithHash(t *testing.T) {
	o := options(t)
	o.Name = "orders.csv"
	f := func(content, want string, comments, firstComment int) {
		t.Helper()
		samples, notes := read(strings.ReplaceAll(content, "|", "\n"), o)
		var values []string
		for line := range strings.Lines(samples) {
			words := strings.Fields(line)
			values = append(values, words[len(words)-1])
		}
		if strings.Join(values, " ") != want || notes.Comments.Count != comments ||
			notes.Comments.Line != firstComment {
			t.Errorf("%s:\n got %s\nand %d comments from line %d, want %s and %d from line %d",
				content, samples, notes.Comments.Count, notes.Comments.Line, want, comments, firstComment)
		}
	}
	const header = "name,time,total|"
	f(header+"#1001,2025-11-27,1|#1002,2025-11-28,2", "1 2", 0, 0)
	f(header+"#1001,2025-11-27,1|WEB1002,2025-11-28,2|#1003-A,2025-11-29,3", "1 2 3", 0, 0)
	f(header+"#general,2025-11-27,1|#random,2025-11-28,2|Total,,3", "1 2", 0, 0)
	f(header+`"#general",2025-11-27,1|direct,2025-11-28,2`, "1 2", 0, 0)
	f(header+"#N/A,2025-11-27,1|web,2025-11-28,2", "1 2", 0, 0)
	f("#,time,total|#1,2025-11-27,1|#2,2025-11-28,2", "1 2", 0, 0)
	f("name,time,total,note|#1001,2025-11-27,1|WEB1002,2025-11-28,2,gift", "1 2", 0, 0)
	f(header+"#1001,2025-11-27,1|# checked, twice|#2 was lost|#1003,2025-11-28,2", "1 2", 2, 3)

	// Rows that are commented out.
	f("time,total|2025-11-27,1|#2025-11-28,2|# 2025-11-29,3", "1", 2, 3)
	f("start,end,total|2025-11-27,2025-11-28,1|#2025-11-28,2025-11-29,2", "1", 1, 3)
	f(header+"web,2025-11-27,1|#2 sensor replaced, offset, 0.5|web,2025-11-29,3", "1 3", 1, 3)
	f("#Logger,x,y|#1 calibrated,2025-01-01,0.5|time,temp,hum|2025-11-27,1,40", "1 40", 0, 0)
	f("#2025-01-01,2025-02-01,30|time,total|2025-11-27,1", "1", 0, 0)
	f("# by a logger|# time,total|2025-11-27,1", "1", 0, 0)

	f(header+"#1001,2025-11-27,1|3M Europe,2025-11-28,2|#1003,2025-11-29,3", "1 2 3", 0, 0)
	f("time,total|1764201600.5,1|#1764201660,2|1764201720.5,3", "1 3", 1, 3)

	// These may be rows, and stop without the option.
	o.SkipText = true
	f(header+"web1,2025-11-27,1|#web2,2025-11-28,2|# web1,2025-11-29,3", "1", 2, 3)
	f("meter_id,time,total|#1001,2025-11-27,1|1002,2025-11-28,2", "2", 1, 2)
	f(header+"web,2025-11-27,1|#10.0.0.7,2025-11-28,9|#2nd floor,2025-11-28,9|db,2025-11-29,3", "1 3", 2, 3)
	f(header+"28FF01,2025-11-27,1|#280002,2025-11-28,2|28FF03,2025-11-29,3", "1 3", 1, 3)
	o.SkipText = false
	o.NoComments = true
	f(header+"#1001,2025-11-27,1|1002,2025-11-28,2|#x,2025-11-29,3", "1 2 3", 0, 0)
	o.NoComments = false

	o.ID = "id"
	f("name,time,total,id|#1001,2025-11-27,1,a|#1002,2025-11-28,2,b", "1 2", 0, 0)
	f("id,name,time,total|a,#general,2025-11-27,1|#b,direct,2025-11-28,2", "1 2", 0, 0)
}

func TestHashedRowWithWrongTimeIsAnError(t *testing.T) {
	got, _ := read("name,timestamp,value\n#1001,2025-11-27,1\n#1002,2025-13-45,2\n", samplefile.Options{Metric: "m"})
	if !strings.HasPrefix(got, "line 3: timestamp") {
		t.Errorf("got %s, want an error for line 3", got)
	}
}
