package httpapi

import (
	"context"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// TestGoldenTSDB checks that label values are counted across all shards and that metrics with reserved names are
// excluded.
func TestGoldenTSDB(t *testing.T) {
	rg := newRig(t, nil)
	truncated := false
	rg.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.ListRequest) (listed inbound.Listed, err error) {
			switch l := req.Listing; l.Kind() {
			case metric.RankMetrics:
				return inbound.Listed{Items: []string{
					"700\tcpu", "90\t__exemplars__", "4\t__metadata__", "3\ta\"b",
				}, Truncated: truncated}, nil
			case metric.RankTags:
				return inbound.Listed{Items: []string{"90\ttrace_id", "5\thost", "4\tzone"}}, nil
			case metric.ListMetrics:
				return inbound.Listed{Items: []string{"a\"b", "cpu"}}, nil
			default:
				return inbound.Listed{
					Items: map[string][]string{
						"host": {"a", "b", "c", "d", "e", "f"}, "zone": {"1", "2", "3", "4"},
					}[l.Key()],
				}, nil
			}
		})
	var tr transcript
	f := func(target string) {
		r := request("GET", target, "")
		tr.add(r, "", rg.do(r))
	}
	f("/api/v1/status/tsdb")
	f("/api/v1/status/tsdb?limit=1&level=none")
	f("/api/v1/status/tsdb?limit=some")
	truncated = true
	f("/api/v1/status/tsdb")
	golden(t, "tsdb.txt", tr.String())
}
