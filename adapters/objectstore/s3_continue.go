package objectstore

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"
)

// continueTimeout bounds the wait for a service that ignores "Expect: 100-continue".
const continueTimeout = time.Second

// continueTransport lets a PUT that was cut off ask before it sends its content again. A service that rejects a request,
// as for a wrong key, may close the connection without reading the content, and its response is then often lost. First
// attempts do not ask, which would cost every upload a round trip.
type continueTransport struct{ next http.RoundTripper }

type wasCutKey struct{}

// withAttempts returns the context for all attempts of one PUT.
func withAttempts(ctx context.Context) context.Context {
	return context.WithValue(ctx, wasCutKey{}, new(atomic.Bool))
}

// RoundTrip implements http.RoundTripper.
func (t continueTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	wasCut, isTracked := request.Context().Value(wasCutKey{}).(*atomic.Bool)
	if !isTracked || request.Method != http.MethodPut {
		return t.next.RoundTrip(request)
	}
	if wasCut.Load() {
		request = request.Clone(request.Context())
		request.Header.Set("Expect", "100-continue")
	}
	response, err := t.next.RoundTrip(request)
	if err != nil {
		wasCut.Store(true)
	}
	return response, err
}
