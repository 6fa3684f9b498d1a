package objectstore_test

import (
	"io"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
)

func TestWriteNamesItsOwnError(t *testing.T) {
	t.Parallel()
	store, server := newBucket(t)
	server.Inject(s3test.Fault{Effect: s3test.Denied, Op: s3test.Head})
	check(t, useAll(t, store), nil)
	server.Inject(s3test.Fault{Effect: s3test.Denied})
	for _, size := range []int{small, large} {
		err := store.Create(t.Context(), "a", writing(content(1, size)))
		if err == nil || !strings.Contains(err.Error(), "AccessDenied: Forbidden") {
			t.Errorf("error=%v, want the service's own message", err)
		}
	}
}

func TestOnlyBackupsGoWithoutConditions(t *testing.T) {
	t.Parallel()
	for _, size := range []int{small, large} {
		strict, server := newBucket(t)
		server.Inject(s3test.Fault{Effect: s3test.RefuseConditions, Op: s3test.Put})
		server.Inject(s3test.Fault{Effect: s3test.RefuseConditions, Op: s3test.Complete})
		write := writing(content(1, size))
		check(
			t,
			strict.Create(t.Context(), "a", write),
			fault.New(fault.Unprocessable, "conditional_writes_refused", ""),
		)

		options := server.Options()
		options.ConditionsOptional = true
		store := open(t, server.URL("store"), options)
		check(t, store.Create(t.Context(), "a", write), nil)
		checkContent(t, store, "a", content(1, size))

		check(t, store.Create(t.Context(), "b", func(to io.Writer) error {
			server.SetObject("store/b", content(2, small)) // during the upload
			return write(to)
		}), errExists)
		server.Inject(s3test.Fault{Effect: s3test.ProxyNotFound}) // for all but the last request
		check(t, store.Create(t.Context(), "b", write), errUnavailable)
		server.Heal()
		checkContent(t, store, "b", content(2, small))
	}
}

func TestThrottlingOutlastsTheClientsAttempts(t *testing.T) {
	t.Parallel()
	store, server := newBucket(t)
	server.Inject(s3test.Fault{Effect: s3test.SlowDown, Op: s3test.Part, After: 1, Times: 4})
	check(t, useAll(t, store), nil)
}
