package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// TestInfluxClientsRetryOnlyWhatCanSucceed applies the retry rules of InfluxDB's clients to each kind of rejection.
func TestInfluxClientsRetryOnlyWhatCanSucceed(t *testing.T) {
	rg := newRig(t, nil)
	var failure, rejection error
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
			if rejection != nil {
				req.Rejections.Note(rejection, 0)
			}
			return inbound.RecordReply{Stored: len(req.Observations) - len(req.Rejections.Observations)}, failure
		})
	f := func(query, body string, want bool) {
		t.Helper()
		for _, path := range []string{"/write", "/api/v2/write"} {
			w := rg.do(request("POST", path+query, body))
			var said struct{ Error, Message string }
			if err := json.Unmarshal(w.Body.Bytes(), &said); err != nil {
				t.Fatalf("%s: %d %s: %v", body, w.Code, w.Body, err)
			}
			isServerError := w.Code >= http.StatusTooManyRequests
			for client, got := range map[string]bool{
				"Java, 1.x":             !strings.Contains(said.Error, "unable to parse"),
				"Java, Python, JS, 2.x": isServerError,
				"Go, 2.x":               isServerError && !strings.Contains(said.Message, "partial write"),
				"Telegraf, 1.x":         isServerError || strings.Contains(said.Error, "database not found"),
				"Telegraf, 2.x":         isServerError || w.Code == http.StatusForbidden,
			} {
				if got != want {
					t.Errorf("%s retries=%v after %d %s, want %v", client, got, w.Code, w.Body, want)
				}
			}
			if wait := w.Header().Get("Retry-After"); wait != "" {
				t.Errorf("Retry-After: %s replaces the clients' backoff", wait)
			}
		}
	}
	f("", "m value=1\nm,drive= value=1", false)
	f("?precision=d", "m value=1", false)
	f("?strings=error", `m value="on"`, false)
	for _, rejection = range []error{
		fault.New(fault.Forbidden, "series_not_allowed", `m{error="database not found"}`),
		fault.New(fault.Unprocessable, "timestamp_expired", "too old"),
	} {
		f("", "m value=1", false)
	}
	rejection = nil
	for kind, want := range map[fault.Kind]bool{
		fault.TooLarge: false, fault.Conflict: false,
		fault.Unavailable: true, fault.Exhausted: true, fault.DiskFull: true, fault.Internal: true,
	} {
		failure = fault.New(kind, "code", "message")
		f("", "m value=1", want)
	}
}
