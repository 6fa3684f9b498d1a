package objectstore

import (
	"bytes"
	"fmt"
	"io"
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
		request.Close = true // To keep a connection, net/http sends the content even after a rejection.
	}
	response, err := t.next.RoundTrip(request)
	if err == nil && response.StatusCode >= http.StatusBadRequest && !isThrottling(response.StatusCode) {
		err = bufferError(response)
	}
	if err != nil {
		put.wasCut.Store(true)
		return nil, err
	}
	return response, nil
}

// bufferError reads the body of an error response into memory. The cut may come after the header, and the client does
// not retry when it fails to read a body.
func bufferError(response *http.Response) error {
	document, err := io.ReadAll(io.LimitReader(response.Body, errorBytesMax))
	_ = response.Body.Close() // only read
	if err != nil {
		return fmt.Errorf("read the response %d: %w", response.StatusCode, err)
	}
	response.Body = io.NopCloser(bytes.NewReader(document))
	return nil
}
