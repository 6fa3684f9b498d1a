package samplefile_test

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// readings returns the samples of a table whose lines are separated by |, once for each choice of its stop.
func readings(t *testing.T, content string, o samplefile.Options) (all []string) {
	t.Helper()
	content = strings.ReplaceAll(content, "|", "\n")
	f, err := samplefile.Open(func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil }, o)
	if err == nil {
		err = f.Restart()
	}
	for err == nil {
		_, err = f.Next()
	}
	samples := func(o samplefile.Options) string {
		got, _ := read(content, o)
		return strings.NewReplacer("\n", "|", "2025-03-", "").Replace(got)
	}
	d, isStop := errors.AsType[*guess.DoubtError](err)
	if !isStop {
		return []string{"at once: " + samples(o)}
	}
	for _, c := range d.Choices {
		chosen, err := o.Apply(c, time.LoadLocation)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, samples(chosen))
	}
	return all
}

// expectReadings compares the beginning of a table's samples for each choice of its stop.
func expectReadings(t *testing.T, content string, o samplefile.Options, want ...string) {
	t.Helper()
	got := readings(t, content, o)
	isRight := len(got) == len(want)
	for i := range min(len(got), len(want)) {
		isRight = isRight && strings.HasPrefix(got[i], want[i])
	}
	if !isRight {
		t.Errorf("%.300s\n got %.300q\nwant %q", content, got, want)
	}
}

func TestEachChoiceReadsTheTable(t *testing.T) {
	var o samplefile.Options
	f := func(content string, want ...string) {
		t.Helper()
		expectReadings(t, content, o, want...)
	}

	// Times of day in other spellings.
	for _, clock := range []string{"0430", "430", "043000", "4h30", "04.30", "4h30m00s"} {
		f("date,time,v|2025-03-01,"+clock+",1.5", "01T04:30 v 1.5", "01T00:00 ")
	}
	f("date,time_24h,v|2025-03-01,0010,1.5", "01T00:10 v 1.5", "01T00:00 ")
	f("date,time,v|2025-03-01,5 pm,1.5", "01T17:00 v 1.5", `01T00:00 v{time="5 pm"} 1.5`)
	f("date,time,v|2025-03-01,noon,1.5", `01T00:00 v{time="noon"} 1.5`)
	f("time,v|3/13/2025 0430,1.5", "at once: 13T04:30 v 1.5")

	// Further parts of the time of day.
	f("Date,Hour,Minute,v|2025-03-01,0,5,1.5|2025-03-01,0,20,2.5",
		"01T00:05 v 1.5|01T00:20 v 2.5", "01T00:00 ")
	f("Date,Hour,Minute,v|2025-03-01,0,5,1|2025-03-01,0,20,2", "01T00:05 v 1|01T00:20 v 2", "01T00:00 ")
	f("date,hh,mm,ss,v|2025-03-01,13,5,7,1.5", "01T13:05:07 v 1.5", "01T00:00 ")
	f("date,time,sec,v|2025-03-01,13:05,7,1.5", "01T13:05:07 v 1.5", "01T13:05 ")
	f("time,second,v|2025-03-01 13:05,7,1.5", "01T13:05:07 v 1.5", "01T13:05 ")
	f("date,time,half,v|2025-03-01,1:05,PM,1.5", "01T13:05 v 1.5", `01T01:05 v{half="PM"} 1.5`)
	f("date,hour,minutes,v|2025-03-01,0,5,1.5|2025-03-01,0,20,2.5", "01T00:05 v 1.5", "01T00:00 ")
	for _, content := range []string{
		"timestamp,hour,kwh|2025-03-01 13:00,13,1.5",
		"date,minutes|2025-03-01,45",
		"date,minutes,km|2025-03-01,45,7.5",
		"time,min,max|2025-03-01 13:00,4,9",
		"date,hour,min,max|2025-03-01,0,4,9",
		"date,hour,minute,v|2025-03-01,0,75,9",
		"time,seconds,v|2025-03-01 13:00,4,9|2025-03-01 13:01,7,9",
		"time,second,v|2025-03-01 13:00:04,4,9",
		"time,half,v|2025-03-01 13:00,PM,9",
	} {
		f(content, "at once: 01T")
	}
	f("date,hour,v|2025-03-01,8,1.5", "01T08:00 v 1.5", "01T07:00 v 1.5")

	// A row whose time counts as none is no header.
	f("Month,v|1899-11,1.5|1899-12,2.5|1900-01,3.5", "at once: 1899-11-01T00:00 v 1.5|1899-12-01T00:00 v 2.5")
	f("Month,v|1599-12,2.5|1600-01,3.5|1600-02,4.5", "1599-12-01T00:00 v 2.5|1600-01-01T00:00 v 3.5")

	// Gaps in the time column.
	const orders = "Paid at,Total,Created at|2025-03-02 10:00,5.5,2025-03-01 09:00|,7.5,2025-03-01 11:00"
	const created = "01T09:00 Total 5.5|01T11:00 Total 7.5"
	f(orders, created, "02T10:00 Total 5.5")
	f(orders+"|2025-03-03 10:00,1.5,2025-03-01 12:00", created)

	// Zones, units and comments.
	f("Time (Europe/Berlin),v|2025-03-01 12:00,1.5", "01T11:00 v 1.5", "01T12:00 v 1.5")
	f("time,v|2025-03-01 12:00 CET,1.5", "01T11:00 v 1.5")
	f("date,hour,tz,v|2025-03-02,0,Asia/Tokyo,1.5|2025-03-02,1,Asia/Tokyo,1.5", "01T15:00 ", "02T00:00 ")
	f("date,x,v|2025-03-01,21.7*C,1|2025-03-02,21.8*C,2", "01T00:00 v 1|01T00:00 x 21.7", `01T00:00 v{x="21.7*C"} 1`)
	f("room,date,v|dev,2025-03-01,1.5|#ops,2025-03-02,2.5",
		`01T00:00 v{room="dev"} 1.5|02T00:00 v{room="#ops"} 2.5`, `01T00:00 v{room="dev"} 1.5`)

	// The zone applies to every time without an offset.
	o.Zone, _ = time.LoadLocation("Europe/Rome")
	for _, at := range []string{"2025-03-01 0400", "2025-03-01T0400", "2025-03-01 040000", "20250301T0400"} {
		f("timestamp,v|"+at+",1.5", "at once: 01T03:00 v 1.5")
	}
	f("timestamp,v|1740801600,1.5", "at once: 01T04:00 v 1.5")
	f("time,v|2025-10-26 01:30,1|2025-10-26 02:10,2", "2025-10-25T23:30 v 1|2025-10-26T00:10",
		"2025-10-25T23:30 v 1|2025-10-26T00:10", "2025-10-25T23:30 v 1|2025-10-26T01:10",
		"2025-10-25T23:30 v 1|2025-10-26T00:10")
}
