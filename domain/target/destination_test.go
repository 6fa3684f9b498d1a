package target_test

import (
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

func TestMergeAddsUpDestinations(t *testing.T) {
	got := target.Merge(
		target.Report{Destinations: []target.Destination{{Name: "b", Pending: 1, Lag: 5, Sent: 2, Loss: "400"}}},
		target.Report{Destinations: []target.Destination{{Name: "b", Pending: 2, Lag: 3, Error: "503"}, {Name: "a"}}},
	).Destinations
	want := []target.Destination{{Name: "a"}, {Name: "b", Pending: 3, Lag: 5, Sent: 2, Error: "503", Loss: "400"}}
	if !slices.Equal(got, want) {
		t.Errorf("Destinations=%+v, want %+v", got, want)
	}
}
