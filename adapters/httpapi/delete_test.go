package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// fakeDeletions notes what it is to delete. It does not know the metric "none".
type fakeDeletions struct {
	deleted string
	instead func(context.Context, inbound.SeriesDeletion) (inbound.DeleteReply, error) // if not nil
}

func (f *fakeDeletions) Delete(ctx context.Context, d inbound.SeriesDeletion) (inbound.DeleteReply, error) {
	if f.instead != nil {
		return f.instead(ctx, d)
	}
	if d.Selectors[0].Metric.String() == "none" {
		return inbound.DeleteReply{}, fault.New(fault.NotFound, "metric_not_found", "m")
	}
	f.deleted = fmt.Sprint(d.Selectors, " ", d.Range.From(), " ", d.Range.To())
	return inbound.DeleteReply{Samples: 17, Counted: true}, nil
}

func (*fakeDeletions) Preview(_ context.Context, d inbound.SeriesDeletion) ([]inbound.DeletionPreview, error) {
	previews := make([]inbound.DeletionPreview, len(d.Selectors))
	previews[0] = inbound.DeletionPreview{
		Exact: true, Metrics: []inbound.MetricPreview{{Name: d.Selectors[0].Metric, Series: 2, Samples: 17}},
	}
	return previews, nil
}

func TestGoldenDeleteByLabel(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	f := func(method, target, form string) {
		rg.deletions.deleted = "nothing"
		r := request(method, target, form, "Content-Type", "application/x-www-form-urlencoded")
		tr.add(r, form, rg.do(r))
		fmt.Fprintf(&tr.Buffer, "deleted: %s\n\n", rg.deletions.deleted)
	}
	for _, target := range []string{
		"cpu?tag.host=a&tag.host=b.c&not.az=x&match.user=.%2B&to=2024-08-01T12:00:00Z",
		"cpu?tag.host=a&dry_run=true&from=-1h", "cpu?dry_run=true", "cpu?tag.host=a&dry_run=false", "cpu?dry_run",
		"cpu?tag.host=", "cpu?match.host=(", "none?tag.host=a",
	} {
		f(http.MethodDelete, "/metrics/"+target, "")
	}
	const path = "/api/v1/admin/tsdb/delete_series"
	for _, form := range []string{
		`match[]={host="old"}&match[]=cpu{user!=""}&match[]={__name__=~"tmp_.*"}&start=10.001&end=2024-08-01T12:00:00Z`,
		`match[]=cpu&start=-9223309901257974&end=9223309901257974`, `match[]=cpu&match[]={a="b"}&dry_run=true&end=20`,
		`match[]=none`, ``, `match[]=`, `match[]={}`, `match[]=cpu&match[]=rate(cpu[1m])`, `match[]=cpu&end=noon`,
		`match[]=cpu&end=1722513600000`, `match[]=cpu&start=20&end=10`, `match[]=cpu&from=10`,
		`match[]=cpu&dry_run`, `match[]=cpu&dry_run=false&dry_run=true`,
	} {
		f(http.MethodPost, path, form)
	}
	f(http.MethodPut, path+"?match[]=cpu", "")
	f(http.MethodGet, path+"?match[]=cpu", "")
	f(http.MethodPost, "/api/v1/admin/tsdb/clean_tombstones", "")
	golden(t, "delete_series.txt", tr.String())
	if want := `"match":"{__name__=\"cpu\", host=\"a\"}","dry_run":"true"`; !strings.Contains(rg.log.String(), want) {
		t.Errorf("the audit log lacks %s:\n%s", want, rg.log.String())
	}
}

// TestRestrictionsInAnUnusedBodyDeleteNothing covers curl -d without -G, and clients that send JSON.
func TestRestrictionsInAnUnusedBodyDeleteNothing(t *testing.T) {
	t.Parallel()
	rg := newRig(t, nil)
	f := func(method, target, contentType, body string, want int) {
		t.Helper()
		rg.deletions.deleted = ""
		w := rg.do(request(method, target, body, "Content-Type", contentType))
		if w.Code != want || (rg.deletions.deleted != "") != (want == http.StatusNoContent) {
			t.Errorf("%s %s: %d %s, deleted %q, want %d", target, body, w.Code, w.Body, rg.deletions.deleted, want)
		}
	}
	const form, json = "application/x-www-form-urlencoded", "application/json"
	const series = "/api/v1/admin/tsdb/delete_series?match[]=cpu"
	for _, body := range []string{"tag.host=a", "match.user=.%2B", "timeout=1s&to=-1h", "dry_run=true"} {
		f(http.MethodDelete, "/metrics/cpu", form, body, http.StatusBadRequest)
	}
	f(http.MethodDelete, "/metrics/cpu", json, `{"tags":{"host":"a"}}`, http.StatusBadRequest)
	f(http.MethodDelete, "/metrics/cpu?tag.host=a", json, `{"reason":"not needed"}`, http.StatusNoContent)
	f(http.MethodPost, series, json, `{"dry_run":true}`, http.StatusBadRequest)
	f(http.MethodPost, series, "", "end=10", http.StatusBadRequest)
	f(http.MethodPost, series, json, "{}", http.StatusNoContent)
	f(http.MethodPost, series, form+"; charset=utf-8", "end=10", http.StatusNoContent)
}
