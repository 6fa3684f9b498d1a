package objectstore

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/raftmetrics/raftmetrics/ports/progress"
)

// A service may be silent while it joins the parts of an upload, and some copy them. That may take joinStallsMin stall
// timeouts, and one more for each joinBytesPerStall: by default five minutes, and two more for each GiB.
const (
	joinStallsMin     = 10
	joinBytesPerStall = 256 << 20
	// pollsPerStall is how often an unconfirmed upload looks for its object in one stall timeout.
	pollsPerStall = 30
)

// completion is what the attempts to complete one multipart upload share.
type completion struct {
	timeout  time.Duration // replaces the stall timeout
	attempts atomic.Int64
}

type completionKey struct{}

// completionOf returns the completion that a request with this context is an attempt of, or nil.
func completionOf(ctx context.Context) *completion {
	c, _ := ctx.Value(completionKey{}).(*completion)
	return c
}

// complete joins the parts. While they still work on the first request, some services confirm a repetition, and others
// no longer know the upload. Neither says how the first will end, so then only the object counts.
func (u *upload) complete(ctx context.Context, options minio.PutObjectOptions) error {
	b := u.store
	c := &completion{timeout: b.stallTimeout * time.Duration(joinStallsMin+u.bytes/joinBytesPerStall)}
	attempts := context.WithValue(ctx, completionKey{}, c)
	_, err := b.client.CompleteMultipartUpload(attempts, b.name, u.key, u.id, u.parts, options)
	isUndecided := err == nil || minio.ToErrorResponse(err).Code == minio.NoSuchUpload
	if isUndecided && c.attempts.Load() > 1 {
		err = u.awaitObject(ctx, c.timeout)
	}
	if err == nil {
		u.id = ""
	}
	return err
}

// awaitObject waits until the upload's object exists.
func (u *upload) awaitObject(ctx context.Context, timeout time.Duration) error {
	for end := time.Now().Add(timeout); time.Now().Before(end); {
		switch token, err := u.storedToken(ctx); {
		case err == nil && token != u.token:
			return u.store.exists(u.name)
		case minio.ToErrorResponse(err).Code != minio.NoSuchKey:
			return err
		}
		progress.Advance(ctx)
		select {
		case <-time.After(u.store.stallTimeout / pollsPerStall):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return fmt.Errorf("the request to join the parts had to be repeated, and the service has no object after %v",
		timeout)
}
