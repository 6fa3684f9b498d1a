package samplefile_test

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
)

// judge describes the roles of a table whose lines are separated by |, or its stop, and the first choice of each doubt.
func judge(content string, o samplefile.Options) string {
	f, err := samplefile.Open(func() (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(strings.ReplaceAll(content, "|", "\n"))), nil
	}, o)
	first := func(d samplefile.Doubt) string {
		flag := d.Choices[0].Flags[0]
		return " --" + flag.Name + " " + strings.Join(flag.Values, ",")
	}
	if d, is := errors.AsType[*samplefile.DoubtError](err); is {
		return "stop" + first(d.Doubt)
	} else if err != nil {
		return err.Error()
	}
	r := f.Roles()
	words := []string{strings.Join(r.Times, ",") + "/" + strings.Join(r.Values, ",") + "/" + strings.Join(r.Tags, ",")}
	for _, d := range f.Doubts() {
		words = append(words, "warn"+first(d))
	}
	return strings.Join(words, " ")
}

func TestDoubts(t *testing.T) {
	f := func(o samplefile.Options, content, want string) {
		t.Helper()
		if got := judge(content, o); got != want {
			t.Errorf("%s\n got %s\nwant %s", content, got, want)
		}
	}
	plain := samplefile.Options{Name: "f.csv", Metric: "m"}
	events, valued, stored, local := plain, plain, plain, plain
	events.ID = "order"
	valued.ID, valued.Values = "order", []string{"cents"}
	stored.TagsOf = func(string) ([]string, bool) { return []string{"due"}, true }
	local.Zone, _ = time.LoadLocation("Europe/Rome")

	// Identifiers and amounts.
	const customers = "order,date,customer,cents|1,2025-11-27,04711,10|2,2025-11-28,04711,20"
	f(events, customers, "date/cents/customer")
	f(valued, customers, "date/cents/ warn --tag customer")
	f(plain, "date,Invoice No,cents|2025-11-27,17,10|2025-11-28,18,20", "date/cents/Invoice No")
	f(plain, "date,user,system|2025-11-27,17,10|2025-11-28,18,20", "date/user,system/")
	f(plain, "date,month,v|2025-01-27,01,10|2025-01-28,01,20", "date/month,v/ warn --value month")
	f(plain, "date,direction|2025-11-27,045|2025-11-28,180", "date/direction/")
	f(events, "order,date,cents,items|1,2025-11-27,10,1|2,2025-11-28,20,3", "date/cents,items/ warn --value cents")
	f(plain, "date,total,items|2025-11-27,25.00 USD,1|2025-11-28,5.00 USD,3", "stop --value total")

	// Roles that are decided.
	f(stored, "time,note,v|2025-11-27,a,1|2025-11-27,,2|2025-11-28,b,3", "time/v/")
	f(stored, "time,due,v|2025-11-27,2025-12-27,1|2025-11-28,2025-12-28,2", "time/v/due")
	f(stored, "time,sensor_id,v|2025-11-27,1,5.5|2025-11-27,2,6.5|2025-11-28,1,7.5|2025-11-28,2,8.5", "stop --value v")
	f(stored, "time,Invoice No,v|2025-11-27,17,5.5|2025-11-27,18,6.5|2025-11-28,19,7.5", "time/v/")
	untagged := plain
	untagged.Tags = []string{""}
	f(untagged, "time,host,v|2025-11-27,a,1", "time/v/")

	// Time columns.
	const period = "order,billed,used,cents|a,2025-11-01,2025-11-27,1|b,2025-11-01,2025-11-28,2"
	f(valued, period, "stop --time used")
	f(valued, strings.Replace(period, "billed", "date", 1), "date/cents/ warn --time used")
	f(
		plain,
		"host,scraped,booted,v|a,2025-11-01,2025-10-27,1|b,2025-11-01,2025-10-28,2",
		"scraped/v/host warn --time booted",
	)
	f(plain, "host,time,booted,v|a,2025-11-01,2025-10-27,1|b,2025-11-01,2025-10-28,2", "time/v/host")
	f(valued, "order,bill/InvoiceId,used,cents|a,1873450921,2025-11-27,1", "used/cents/bill/InvoiceId")
	f(plain, "date_id,v|20251127,1", "date_id/v/")

	// Zones.
	f(
		plain,
		"Date,Time,TimeZone,v|2025-11-01,03:30,PDT,1|2025-11-03,03:30,PST,1",
		"stop --time-zone America/Los_Angeles",
	)
	f(plain, "time,tz,v|2025-11-01 03:30,Asia/Tokyo,1|2025-11-03 03:30,Europe/Rome,1", "time/v/tz warn --time-zone UTC")
	f(plain, "time,tz,v|2025-11-01T03:30:00Z,Asia/Tokyo,1", "time/v/tz")
	f(plain, "time,tz,v|2025-11-01 03:30,UTC,1", "time/v/tz")
	f(plain, "time,zone,v|2025-11-01 03:30,kitchen,1", "time/v/zone")
	f(plain, "time,zone,v|2025-11-01 03:30,WEST,1|2025-11-01 03:30,EAST,1", "time/v/zone")
	f(plain, "time,zone,v|2025-11-01 03:30,PDT,1", "stop --time-zone America/Los_Angeles")
	f(plain, "time,tz,v|2025-11-01 03:30,IST,1|2025-11-03 03:30,HST,1", "time/v/tz warn --time-zone UTC")
	f(local, "time,tz,v|2025-11-01 03:30,CET,1", "time/v/tz")

	// The hour that repeats.
	autumn := func(clocks string) string {
		return "time,v|2025-10-26 " + strings.Join(strings.Fields(clocks), ",1|2025-10-26 ") + ",1"
	}
	sorted := autumn("01:30 02:00 02:00 02:30 02:30 03:00")
	f(local, autumn("01:30 02:00 02:30 02:00 02:30 03:00"), "time/v/")
	f(local, autumn("01:00 02:00 02:00 03:00"), "time/v/")
	f(local, autumn("01:30 02:10 03:00"), "time/v/ warn --repeated-hour both")
	f(local, sorted, "stop --repeated-hour both")
	local.RepeatedHour = "both"
	got, _ := read(strings.ReplaceAll(sorted, "|", "\n"), local)
	if want := "T00:00 m 1\n2025-10-26T01:00 m 1\n2025-10-26T00:30 m 1\n2025-10-26T01:30"; !strings.Contains(
		got,
		want,
	) {
		t.Errorf("got %s, want %s", got, want)
	}
}
