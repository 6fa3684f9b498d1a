package httpapi

import (
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestGoldenSamples(t *testing.T) {
	rg := newRig(t, nil)
	rg.statements.EXPECT().WriteSamples(gomock.Any(), gomock.Any(), statement.Parquet, gomock.Any()).AnyTimes().
		DoAndReturn(
			func(_ context.Context, found statement.Samples, _ statement.Format, to io.Writer) error {
				_, err := fmt.Fprintf(to, "PAR1…%d series…PAR1", len(found.Series))
				return err
			})
	all := []rawdata.Series{storedSeries(t, `cpu{host="b"}`, 10, metric.StaleMarker), storedSeries(t,
		`cpu{host="a,\"1\"",zone="x"}`, 1, -2.5)}
	var failure error
	rg.queries.EXPECT().Samples(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.SamplesRequest) (rawdata.Result, func(), error) {
			if of := req.Query.Selectors()[0]; of.Metric.String() != "cpu" ||
				of.Matchers.IsZero() != (of.Range.From() < 0) {
				return rawdata.Result{nil}, func() {}, failure
			}
			return rawdata.Result{all}, func() {}, failure
		})
	var tr transcript
	f := func(target string, headers ...string) {
		r := request("GET", target, "", headers...)
		tr.add(r, strings.Join(headers, " "), rg.do(r))
	}
	f("/samples?metric=cpu")
	f("/samples?metric=cpu&from=2023-01-01T00:00:00Z&tag.zone=x&level=none&format=ndjson")
	f("/samples?metric=cpu&format=csv")
	f("/samples?metric=cpu", "Accept", "text/csv")
	f("/samples?metric=cpu&format=parquet")
	f("/samples?metric=cpu", "Accept", "application/vnd.apache.parquet")
	f("/samples?metric=none")
	f("/samples?metric=none&format=csv")
	f("/samples")
	f("/samples?metric=cpu&format=xml")
	f("/samples?metric=cpu&window=1m")
	failure = rawdata.ErrTooMany
	f("/samples?metric=cpu")
	failure = fault.New(fault.Unavailable, "no_leader", "m")
	f("/samples?metric=cpu")
	golden(t, "samples.txt", tr.String())
}

func TestGoldenSamplePages(t *testing.T) {
	rg := newRig(t, nil)
	rg.statements.EXPECT().WriteSamples(gomock.Any(), gomock.Any(), statement.Parquet, gomock.Any()).AnyTimes().
		DoAndReturn(
			func(_ context.Context, found statement.Samples, _ statement.Format, to io.Writer) error {
				columns, err := found.TagColumns()
				if err == nil {
					_, err = fmt.Fprintf(to, "PAR1…%s…PAR1", columns)
				}
				return err
			})
	listed := inbound.Listed{Items: []string{"host", "zone"}}
	rg.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(context.Context, inbound.ListRequest) (inbound.Listed, error) { return listed, nil })
	rg.queries.EXPECT().SamplesPage(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.PageRequest) (inbound.Page, func(), error) {
			page := inbound.Page{
				Series: []rawdata.Series{storedSeries(t, `cpu{host="a"}`, 1, 2)}, More: true,
				Next: 1_700_000_010_000_000, Skip: 1,
			}
			if req.Skip == 1 && req.Selector.Range.From() == page.Next {
				page = inbound.Page{Series: []rawdata.Series{storedSeries(t, `cpu{host="b"}`, 3)}}
			}
			return page, func() {}, nil
		})
	var tr transcript
	f := func(target string) {
		r := request("GET", target, "")
		tr.add(r, "", rg.do(r))
	}
	f("/samples?metric=cpu&limit=2")
	f("/samples?metric=cpu&limit=2&cursor=")
	f("/samples?metric=cpu&limit=2&cursor=1700000010000000_1")
	f("/samples?metric=cpu&limit=2&format=csv")
	f("/samples?metric=cpu&limit=2&format=parquet")
	f("/samples?metric=cpu&limit=2&cursor=1700000010000000")
	f("/samples?metric=cpu&limit=2&cursor=1700000010000000_-1")
	f("/samples?metric=cpu&limit=2&cursor=1700000010000000_1&to=2020-01-01")
	f("/samples?metric=cpu&cursor=1700000010000000_1")
	f("/samples?metric=cpu&limit=10000001")
	listed.Truncated = true
	f("/samples?metric=cpu&limit=2&format=csv")
	golden(t, "samplepages.txt", tr.String())
}

// TestManySamples exports more samples than fit in one piece and parses them again.
func TestManySamples(t *testing.T) {
	rg := newRig(t, nil)
	values := make([]float64, 20_000)
	for i := range values {
		values[i] = float64(i) / 8
	}
	rg.queries.EXPECT().Samples(gomock.Any(), gomock.Any()).Return(rawdata.Result{{storedSeries(t, "cpu", values...)}},
		func() {}, nil)
	w := rg.do(request("GET", "/samples?metric=cpu&format=csv", ""))
	if w.Code != http.StatusOK {
		t.Fatalf("status %d: %s", w.Code, w.Body)
	}
	rows, err := csv.NewReader(w.Body).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	if len(rows) != len(values)+1 {
		t.Fatalf("%d rows, want a header and %d", len(rows), len(values))
	}
	for i, row := range rows[1:] {
		if got, err := strconv.ParseFloat(row[1], 64); err != nil || got != values[i] {
			t.Fatalf("row %d has %s, want %v", i, row[1], values[i])
		}
	}
}
