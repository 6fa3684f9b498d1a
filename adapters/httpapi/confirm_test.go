package httpapi

import (
	"context"
	"net/http"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/support/fences"
)

func TestEachRequestConfirmsOnce(t *testing.T) {
	rg := newRig(t, nil)
	var counter fences.Counter
	rg.queries.EXPECT().ListSeries(gomock.Any(), gomock.Any()).MinTimes(4).DoAndReturn(
		func(ctx context.Context, _ inbound.ListRequest) (inbound.Listed, error) {
			counter.Read(ctx)
			return inbound.Listed{}, nil
		})
	for range 2 {
		w := rg.do(request(http.MethodGet, "/api/v1/labels?match[]=a&match[]=b", ""))
		if got := counter.Take(); w.Code != http.StatusOK || got != 1 {
			t.Errorf("status %d after %d confirmations, want 200 after 1", w.Code, got)
		}
	}
}
