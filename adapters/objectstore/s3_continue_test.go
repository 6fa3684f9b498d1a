package objectstore

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

// TestRejectedUploadNamesItsCause has a service whose rejection is lost whenever the content is already on its way.
func TestRejectedUploadNamesItsCause(t *testing.T) {
	var cut atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.Header.Get("Expect") == "" {
			cut.Add(1)
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, "<Error><Code>SignatureDoesNotMatch</Code></Error>")
	}))
	defer service.Close()
	store, err := newBucket("bucket", "", Options{
		Endpoint: service.URL, Region: "local", AccessKeyID: "id", SecretAccessKey: "wrong",
		StallTimeout: stallTimeoutDefault,
	})
	if err != nil {
		t.Fatal(err)
	}
	err = store.Create(t.Context(), "a.tar", func(w io.Writer) error {
		_, err := w.Write(make([]byte, 4<<20))
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "SignatureDoesNotMatch") || cut.Load() != 1 {
		t.Errorf("%v after %d attempts that did not ask, want the service's cause after one", err, cut.Load())
	}
}
