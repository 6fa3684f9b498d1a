package objectstore

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

const wrongKeyDocument = "<Error><Code>SignatureDoesNotMatch</Code></Error>"

// TestRejectedUploadNamesItsCause has services whose rejection is lost, wholly or in part, whenever the content is
// already on its way.
func TestRejectedUploadNamesItsCause(t *testing.T) {
	for name, beforeCut := range map[string]func(http.ResponseWriter, *http.Request){
		"no response": func(http.ResponseWriter, *http.Request) {},
		"only its header": func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // so that the header is sure to arrive
			w.Header().Set("Content-Length", strconv.Itoa(len(wrongKeyDocument)))
			w.WriteHeader(http.StatusForbidden)
			_ = http.NewResponseController(w).Flush()
		},
	} {
		t.Run(name, func(t *testing.T) {
			var cut atomic.Int32
			err := uploadTo(t, func(w http.ResponseWriter, r *http.Request) {
				// Unless its connection is to be closed, the client sends the content even after a rejection.
				if r.Method == http.MethodPut && (r.Header.Get("Expect") == "" || !r.Close) {
					cut.Add(1)
					beforeCut(w, r)
					panic(http.ErrAbortHandler)
				}
				w.WriteHeader(http.StatusForbidden)
				_, _ = io.WriteString(w, wrongKeyDocument)
			})
			if err == nil || !strings.Contains(err.Error(), "SignatureDoesNotMatch") || cut.Load() != 1 {
				t.Errorf("%v after %d attempts that did not ask, want the service's cause after one", err, cut.Load())
			}
		})
	}
}

func uploadTo(t *testing.T, handler http.HandlerFunc) error {
	t.Helper()
	service := httptest.NewServer(handler)
	defer service.Close()
	store, err := newBucket("bucket", "", Options{
		Endpoint: service.URL, Region: "local", AccessKeyID: "id", SecretAccessKey: "wrong",
		StallTimeout: stallTimeoutDefault,
	})
	if err != nil {
		t.Fatal(err)
	}
	return store.Create(t.Context(), "a.tar", func(w io.Writer) error {
		_, err := w.Write(make([]byte, 4<<20))
		return err
	})
}
