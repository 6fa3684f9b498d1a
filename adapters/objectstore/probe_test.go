package objectstore_test

import (
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/objectstore"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
)

func TestProbeConditions(t *testing.T) {
	t.Parallel()
	f := func(injected s3test.Fault, want bool, wantCode string) {
		t.Helper()
		s3 := s3test.Start(t)
		s3.Inject(injected)
		got, err := objectstore.NewStores(s3.Options()).ProbeConditions(t.Context(), s3.URL("archive"))
		code := ""
		if err != nil {
			code = fault.From(err).Code()
		}
		if got != want || code != wantCode || len(s3.Keys("")) > 0 {
			t.Errorf("%s: %v, %v, and %q left; want %v, %q", injected.Effect, got, err, s3.Keys(""), want, wantCode)
		}
	}
	f(s3test.Fault{}, true, "")
	f(s3test.Fault{Effect: s3test.LoseResponse, Times: 1}, true, "")
	f(s3test.Fault{Effect: s3test.IgnoreConditions}, false, "")
	f(s3test.Fault{Effect: s3test.RefuseConditions}, false, "conditional_writes_refused")
	f(s3test.Fault{Effect: s3test.Denied}, false, outbound.CodeObjectStore)
}
