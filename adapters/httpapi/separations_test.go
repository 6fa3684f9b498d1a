package httpapi

import (
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/sender"
)

func TestSeparations(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	f := func(method, path string) {
		r := request(method, path, "")
		tr.add(r, "", rg.do(r))
	}
	entries := []sender.Entry{
		{Key: sender.ResourceKey("shop", "web-1", ""), By: sender.ByStartTime},
		{Key: sender.ResourceKey("", "", "dockerstats"), By: sender.ByAttributes},
		{Key: sender.DatabaseKey("staging", "orders"), By: sender.ByAttributes},
	}
	for i := range entries {
		entries[i].MixedFrom, entries[i].MixedTo = received-60_000_000, received
	}
	rg.separations.EXPECT().Separations(gomock.Any()).Return(entries, nil)
	f("GET", "/senders")
	rg.separations.EXPECT().Separations(gomock.Any())
	f("GET", "/senders")
	rg.separations.EXPECT().RemoveSeparation(gomock.Any(), entries[0].ID())
	f("DELETE", "/senders/"+entries[0].ID())
	rg.separations.EXPECT().RemoveSeparation(gomock.Any(), "x").
		Return(fault.New(fault.NotFound, "separation_not_found", "no separated senders have this ID"))
	f("DELETE", "/senders/x")
	golden(t, "separations.txt", tr.String())
}
