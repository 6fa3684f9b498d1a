package objectstore

import (
	"net/http"
	"time"
)

// continueTimeout bounds the wait for a service that ignores "Expect: 100-continue".
const continueTimeout = time.Second

// continueTransport lets a PUT that was cut off ask before it sends its content again. A service that rejects a request,
// as for a wrong key, may close the connection without reading the content, and its response is then often lost. First
// attempts do not ask, which would cost every upload a round trip.
type continueTransport struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t continueTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	put := putOf(request)
	if put == nil {
		return t.next.RoundTrip(request)
	}
	if put.wasCut.Load() {
		request = request.Clone(request.Context())
		request.Header.Set("Expect", "100-continue")
	}
	response, err := t.next.RoundTrip(request)
	if err != nil {
		put.wasCut.Store(true)
	}
	return response, err
}
