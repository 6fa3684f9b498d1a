package httpapi

import (
	"context"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// fixedImporter gives the observations of each request these fates.
type fixedImporter struct {
	fates []merge.Fate
	mode  merge.Mode // of the last request
}

func (f *fixedImporter) Import(_ context.Context, req inbound.ImportRequest) (reply inbound.ImportReply, _ error) {
	f.mode = req.Rule.Mode()
	reply.Fates = f.fates[:len(req.Observations)]
	for _, fate := range reply.Fates {
		reply.Samples[fate]++
	}
	reply.Overwritten = reply.Samples[merge.Replaced]
	if reply.Samples[merge.Rejected] > 0 {
		reply.Rejection, reply.Reasons = archive.ErrClosed, map[int]error{}
		for i := range reply.Fates {
			reply.Reasons[i] = archive.ErrClosed
		}
	}
	return reply, nil
}

func TestGoldenEvents(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	f := func(note, target, body string, mode merge.Mode, fates ...merge.Fate) {
		rg.importer = fixedImporter{fates: fates}
		r := request("POST", target, body)
		tr.add(r, note, rg.do(r))
		if rg.importer.mode != mode {
			t.Errorf("%s: mode %d, want %d", note, rg.importer.mode, mode)
		}
	}
	const plain = `{"metric_name":"order_cents","value":5,"timestamp":"2025-10-20T12:00:00Z"`
	const event = plain + `,"id":"a\u00e9"}`
	const batch = "[" + plain + "}," + event + "," + plain + `,"id":null}]`
	f("an event", "/metrics", event, merge.Append, merge.Added)
	f("its conflict", "/metrics", event, merge.Append, merge.Conflict)
	f("its correction", "/metrics?replace=true", event, merge.Replace, merge.Replaced)
	f("a correction that matches nothing", "/metrics?replace=true", "["+plain+"}]", merge.Replace, merge.Added)
	f("a conflict in a batch", "/metrics", batch, merge.Append, merge.Added, merge.Conflict, merge.Unknown)
	f("missing in an archived day", "/metrics", batch, merge.Append, merge.Added, merge.Rejected, merge.Added)
	f("no timestamp", "/metrics", `{"metric_name":"order_cents","value":5,"id":"a"}`, 0)
	f("a fraction as the ID", "/metrics", plain+`,"id":7.0}`, 0)
	f("an empty ID", "/metrics", plain+`,"id":""}`, 0)
	golden(t, "events.txt", tr.String())
}
