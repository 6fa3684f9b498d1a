package samplefile_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
)

// tableOf returns a table with a row for each number below a count.
func tableOf(header string, count int, row func(i int) string) string {
	rows := []string{header}
	for i := range count {
		rows = append(rows, row(i))
	}
	return strings.Join(rows, "|")
}

func TestDurationsAreNoTimesOfDay(t *testing.T) {
	var o samplefile.Options
	f := func(content string, want ...string) {
		t.Helper()
		expectReadings(t, content, o, want...)
	}
	daily := func(name, first, second string) string {
		return "Date,Users," + name + "|2025-03-01,40," + first + "|2025-03-02,50," + second
	}
	f(daily("Time on Page", "00:01:58", "00:01:07"), "01T00:00 Users 40|02T00:00 Users 50", "01T00:01:58 Users 40")
	f(daily("Avg. Time on Page", "1:58", "2:07"), "01T00:00 Users 40|02T00:00 Users 50", "01T01:58 Users 40")
	f(
		tableOf(
			"Date,Plank,kg",
			30,
			func(i int) string { return fmt.Sprintf("2025-03-%02d,00:00:%02d,70.5", i+1, 20+i) },
		),
		"01T00:00 kg",
		"01T00:00:20 kg",
	)
	f("Date,Wait,Time,v|2025-03-01,00:01:58,09:30,1.5", "01T09:30 v 1.5", "01T00:01:58 v 1.5")
	f("Date,Hour,Wait,v|2025-03-01,0,00:01:58,1.5|2025-03-01,9,00:01:00,2.5",
		"01T00:00 v 1.5|01T09:00 v 2.5", "01T00:01:58 ")

	// Times of day.
	f(daily("Time", "00:01:58", "00:01:07"), "at once: 01T00:01:58 Users 40")
	f(daily("UTC Time", "00:01:58", "00:01:07"), "at once: 01T00:01:58 Users 40")
	f(daily("Measured", "00:01:58", "07:10:00"), "at once: 01T00:01:58 Users 40")
	f(daily("Measured", "00:00", "00:00"), "at once: 01T00:00 Users 40")
	f(daily("Duration", "00:01:58", "00:01:07"), "at once: 01T00:00 Users 40")
	f(tableOf("Date,RTC,v", 20, func(i int) string { return fmt.Sprintf("2025-03-01,00:%02d:30,1.5", i) }),
		"at once: 01T00:00:30 v 1.5|01T00:01:30 v 1.5")

	o.Durations = []string{"Time on Page"}
	f(daily("Time on Page", "00:01:58", "00:01:07"), `at once: 01T00:00 `)
}

func TestHoursWithAnyNameAreNotMidnight(t *testing.T) {
	var o samplefile.Options
	f := func(content string, want ...string) {
		t.Helper()
		expectReadings(t, content, o, want...)
	}
	hourly := func(name string, first, count int) string {
		return tableOf(
			"Date,"+name+",v",
			count,
			func(i int) string { return fmt.Sprint("2025-03-01,", first+i, ",1.5") },
		)
	}
	const hours, midnight = "01T00:00 v 1.5|01T01:00 v 1.5|01T02:00 v 1.5", "01T00:00 v{"
	for _, name := range []string{"Delivery Hour", "OPR_HR", "TradeHour", "Lieferstunde", "Period"} {
		f(hourly(name, 1, 24), hours, midnight)
		f(hourly(name, 0, 24), hours, midnight)
	}
	f(hourly("Delivery Hour", 0, 6), hours, midnight)
	f(tableOf("Date,Delivery Hour,Interval No,v", 96, func(i int) string {
		return fmt.Sprint("2025-03-01,", 1+i/4, ",", 1+i%4, ",1.5")
	}), "01T00:00 v{", midnight)

	// Known names, quantities, and numbers of other things.
	f(hourly("Hour Ending", 1, 24), "at once: "+hours)
	for _, content := range []string{
		hourly("Store", 1, 12),
		hourly("Store", 1, 25),
		hourly("sensor_id", 1, 24),
		hourly("Port", 1, 24),
		"date,hours|2025-03-01,8|2025-03-01,2|2025-03-02,24",
		"date,name,hours,km|2025-03-01,a,8,1.5|2025-03-01,a,2,2.5",
		"date,name,Rate per hour,km|2025-03-01,a,18,1.5|2025-03-01,a,21,2.5",
		"date,site,Peak Hour,load|2025-03-01,a,18,1.5|2025-03-01,b,19,2.5",
		tableOf("date,hours,km", 24, func(i int) string { return fmt.Sprintf("2025-03-%02d,%[1]d,1.5", i+1) }),
	} {
		f(content, "at once: 01T00:00 ")
	}
	o.Tags = []string{"Delivery Hour"}
	f(hourly("Delivery Hour", 1, 24), "at once: "+midnight)
	o = samplefile.Options{TagsOf: func(name string) ([]string, bool) { return []string{"Store"}, name == "v" }}
	f(hourly("Store", 1, 24), "at once: "+midnight)
}
