package objectstore

import (
	"bytes"
	"context"
	"encoding/xml"
	"io"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/raftmetrics/raftmetrics/adapters/format/retryafter"
)

const (
	// The pauses between throttled attempts double, unless Retry-After asks for more.
	throttlePauseFirst = 100 * time.Millisecond
	throttlePauseMax   = 5 * time.Second
	// errorBytesMax bounds what is read of an error document.
	errorBytesMax = 64 << 10
)

// throttleTransport repeats a throttled request until the timeout. The client's own attempts are used up within a
// second, and ignore Retry-After.
type throttleTransport struct {
	next    http.RoundTripper
	timeout time.Duration
}

func isThrottling(status int) bool {
	return status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests
}

// RoundTrip implements http.RoundTripper.
func (t throttleTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	content, err := contentOf(request)
	if err != nil {
		return nil, err
	}
	var end time.Time
	for pause := throttlePauseFirst; ; pause = min(2*pause, throttlePauseMax) {
		attempt := request.WithContext(ctx)
		if len(content) > 0 {
			attempt.Body = io.NopCloser(bytes.NewReader(content))
		}
		response, err := t.next.RoundTrip(attempt)
		if err != nil || !isThrottling(response.StatusCode) {
			return response, err
		}
		response.Body = failingBody{readError(response)}
		now := time.Now()
		if end.IsZero() {
			end = now.Add(t.timeout)
		}
		jittered := pause/2 + rand.N(pause/2) //nolint:gosec // It only spreads the attempts.
		wait := max(min(jittered, end.Sub(now)), retryafter.Parse(response.Header))
		deadline, hasDeadline := ctx.Deadline()
		if !now.Before(end) || wait > end.Sub(now) || (hasDeadline && wait >= deadline.Sub(now)) {
			return response, nil
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return response, nil
		}
	}
}

// readError reads and closes the body of an error response.
func readError(response *http.Response) error {
	defer func() { _ = response.Body.Close() }() // only read
	cause := minio.ErrorResponse{StatusCode: response.StatusCode, Code: response.Status}
	_ = xml.NewDecoder(io.LimitReader(response.Body, errorBytesMax)).Decode(&cause) // Without one, the status remains.
	return cause
}

// failingBody is the body of a response that the client must not retry: it returns the error of reading a body as it is.
type failingBody struct{ cause error }

// Read implements io.Reader.
func (f failingBody) Read([]byte) (int, error) { return 0, f.cause }

// Close implements io.Closer.
func (failingBody) Close() error { return nil }

// putState is what the attempts of one PUT share.
type putState struct {
	content []byte
	wasCut  atomic.Bool // see continueTransport
}

type putKey struct{}

// withContent names the body of a PUT, so that it can be repeated without a copy.
func withContent(ctx context.Context, content []byte) context.Context {
	return context.WithValue(ctx, putKey{}, &putState{content: content})
}

// putOf returns the state of a PUT with the context of withContent, or else nil.
func putOf(request *http.Request) *putState {
	if request.Method != http.MethodPut {
		return nil
	}
	put, _ := request.Context().Value(putKey{}).(*putState)
	return put
}

// contentOf returns the body of a request, and closes it.
func contentOf(request *http.Request) ([]byte, error) {
	if request.Body == nil {
		return nil, nil
	}
	defer func() { _ = request.Body.Close() }() // in memory
	if put := putOf(request); put != nil && request.ContentLength == int64(len(put.content)) {
		return put.content, nil
	}
	return io.ReadAll(request.Body)
}
