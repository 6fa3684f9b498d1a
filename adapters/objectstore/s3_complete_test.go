package objectstore_test

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/objectstore"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
)

// withStallTimeout returns a store whose service has faults.
func withStallTimeout(
	t *testing.T, timeout time.Duration, faults ...s3test.Fault,
) (outbound.ObjectStore, *s3test.Server) {
	t.Helper()
	server := s3test.Start(t)
	for _, f := range faults {
		server.Inject(f)
	}
	options := server.Options()
	options.StallTimeout = timeout
	store := open(t, server.URL(""), options)
	objectstore.SetPartBytes(store, 100)
	return store, server
}

func TestSlowCompletionIsNotRepeated(t *testing.T) {
	t.Parallel()
	store, server := withStallTimeout(t, 150*time.Millisecond, s3test.Fault{Effect: s3test.Slow, Op: s3test.Complete})
	check(t, store.Create(t.Context(), "a", writing(content(1, 150))), nil)
	if got := server.Requests(s3test.Complete); got != 1 {
		t.Errorf("%d requests to complete, want 1", got)
	}
}

func TestRepeatedCompletionNeedsItsObject(t *testing.T) {
	t.Parallel()
	cut := s3test.Fault{Effect: s3test.CutRequest, Op: s3test.Complete, Times: 1}
	t.Run("the object never comes", func(t *testing.T) {
		t.Parallel()
		store, server := withStallTimeout(t, 100*time.Millisecond,
			cut, s3test.Fault{Effect: s3test.ConfirmOnly, Op: s3test.Complete})
		err := store.Create(t.Context(), "a", writing(content(1, 150)))
		check(t, err, errUnavailable)
		if !strings.Contains(err.Error(), "has no object after 1s") || server.Uploads() > 0 {
			t.Errorf("error=%v and %d uploads left, want a missing object and none", err, server.Uploads())
		}
	})
	for _, repetition := range []s3test.Effect{s3test.Slow, s3test.NoSuchUpload} {
		t.Run("the object comes late after "+string(repetition), func(t *testing.T) {
			t.Parallel()
			const misses = 3
			store, server := withStallTimeout(t, time.Second,
				cut, s3test.Fault{Effect: repetition, Op: s3test.Complete},
				s3test.Fault{Effect: s3test.ProxyNotFound, Op: s3test.Head, After: 1, Times: misses})
			check(t, store.Create(t.Context(), "a", writing(content(1, 150))), nil)
			if got := server.Requests(s3test.Head); got < misses+2 {
				t.Errorf("the upload ended after %d looks for the object, before it was visible", got)
			}
		})
	}
}
