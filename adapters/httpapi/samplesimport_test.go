package httpapi

import (
	"context"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestGoldenImport(t *testing.T) {
	rg := newRig(t, nil)
	stored := storedSeries(t, "cpu", 1, 7)
	rg.queries.EXPECT().SamplesPage(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.PageRequest) (inbound.Page, func(), error) {
			i := req.Skip // A page has one sample.
			page := inbound.Page{Next: metric.TimestampMax, More: i == 0, Skip: 1}
			page.Series = []rawdata.Series{
				{Series: stored.Series, Columns: []rawdata.Column{stored.Columns[0].Slice(i, i+1)}},
			}
			if page.More {
				page.Next = metric.Timestamp(stored.Columns[0].At(1))
			}
			return page, func() {}, nil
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
