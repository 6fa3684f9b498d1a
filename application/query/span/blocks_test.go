package span

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
)

func TestOnlyMonthsWithFilesAreOneBlock(t *testing.T) {
	february := archive.Days{First: 31, Last: 58}
	view := archive.View{Months: []archive.Version{{Day: february.First}}}
	for day := archive.Day(-40); day < 100; day++ {
		want, _ := blockOf(day, view, anyOrder)
		if february.Contains(day) {
			want, _ = blockOf(february.First, view, anyOrder)
		}
		got, last := blockOf(day, view, monthly)
		if ofLast, _ := blockOf(last, view, monthly); got != want || ofLast != want || last < day {
			t.Errorf("%s is in block %d, and %s in %d, want %d", day, got, last, ofLast, want)
		}
	}
}
