package samplefile_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/guess"
)

func TestSplitMeters(t *testing.T) {
	// f reads a row for each hour, or several, and expects the tags of the advice, or "" for no stop.
	f := func(header string, hours int, cells func(i int) string, want string, named ...string) {
		t.Helper()
		var text strings.Builder
		text.WriteString("time," + header + "\n")
		for i := hours - 1; i >= 0; i-- {
			for row := range strings.SplitSeq(cells(i), "|") {
				fmt.Fprintf(&text, "%s,%s\n", time.Date(2025, 1, 1, i, 0, 0, 0, time.UTC).Format(time.DateTime), row)
			}
		}
		file, err := samplefile.Open(func() (io.ReadCloser, error) {
			return io.NopCloser(strings.NewReader(text.String())), nil
		}, samplefile.Options{Tags: named})
		if err == nil {
			err = file.Restart()
		}
		for err == nil {
			_, err = file.Next()
		}
		got := ""
		if d, is := errors.AsType[*guess.DoubtError](err); is {
			got, err = fmt.Sprint(d.Choices[0].Flags[0].Values), io.EOF
		}
		if got != want || !errors.Is(err, io.EOF) {
			t.Errorf("%s, %s…: got %q, %v; want %q", header, cells(0), got, err, want)
		}
	}
	kind := func(i int) string { return []string{"Actual", "Estimated", "Actual"}[i%3] }
	estimated := func(i int) string { return fmt.Sprint(300*i, ",", kind(i)) }
	f("kwh,Read type", 12, estimated, "[]")
	f("kwh,type,unit", 12, func(i int) string { return estimated(i) + ",kWh" }, "[unit]")
	f("kwh,type,by", 12, func(i int) string { return estimated(i) + ",by " + kind(i) }, "[]")
	f("kwh,type,house", 12, func(i int) string { return estimated(i) + ",a|" + estimated(2*i) + ",b" }, "[house]")
	f("kwh,type", 12, func(i int) string { return fmt.Sprint(300*i, ",", kind(i/11)) }, "")
	f("kwh,flag", 20_000, func(i int) string { return fmt.Sprint(7*i, ",", map[int]string{1: "E"}[i]+"x") }, "[]")

	f("kwh,Read type", 12, estimated, "", "Read type")
	f("order,customer", 12, estimated, "")
	f("kwh,Meter", 12, estimated, "")
	f("kwh,type", 4, estimated, "")
	f("kwh,house", 12, func(i int) string { return fmt.Sprintf("%d,a|%[1]d,b", 300*i) }, "")
	f("kwh,house", 12, func(i int) string { return fmt.Sprint(300*i+5000*(i%2), ",h", i%2) }, "")
	f("kwh,house", 12, func(i int) string { return fmt.Sprint(300*i, ",h", i/6) }, "")
	f("kwh,type", 12, func(i int) string { return fmt.Sprint(i*i%7, ",", kind(i)) }, "")
	f("kwh,type", 12, func(i int) string { return fmt.Sprint(i+1, ",", kind(i)) }, "")
	f("kwh,type", 100, func(i int) string { return fmt.Sprint(i/10, ",", kind(i)) }, "")
}
