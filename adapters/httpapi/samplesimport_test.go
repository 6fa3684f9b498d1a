package httpapi

import (
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/samplestore"
)

func TestGoldenImport(t *testing.T) {
	rg := newRig(t, nil)
	stored := storedSeries(t, "cpu", 1, 7)
	rg.queries.EXPECT().Scan(gomock.Any()).AnyTimes().DoAndReturn(func(inbound.ScanRequest) inbound.Cursor {
		return &samplestore.Pages{
			{Series: stored.Series, Columns: []rawdata.Column{stored.Columns[0].Slice(0, 1)}},
			{Series: stored.Series, Columns: []rawdata.Column{stored.Columns[0].Slice(1, 2)}},
		}
	})
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Cond(func(req inbound.RecordRequest) bool {
		return len(req.Observations) == 1 && req.Observations[0].At(0).Value() == 3
	}))
	var tr transcript
	f := func(target, note, end string, names ...string) {
		body := []byte(native.Magic)
		for _, name := range names {
			series := storedSeries(t, name, 1, 2, 3)
			body = native.Append(body, series.Run())
		}
		r := request("POST", target, string(body)+end, "Content-Type", native.ContentType)
		tr.add(r, note, rg.do(r))
	}
	f("/samples", "", native.End, "cpu")
	f("/samples?dry_run=true", "", native.End, "cpu")
	f("/samples", "empty", native.End)
	f("/samples", "truncated", "", "cpu")
	f("/samples", "a series twice", native.End, "cpu", "cpu")
	f("/samples", "two metrics", native.End, "cpu", "load")
	golden(t, "import.txt", tr.String())
}
