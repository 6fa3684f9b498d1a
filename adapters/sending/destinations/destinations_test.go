package destinations

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"
	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/adapters/promconfig"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
	"github.com/raftmetrics/raftmetrics/tests/support/writesink"
)

const version2 = ", protobuf_message: io.prometheus.write.v2.Request"

var twoSamples = []outbox.Sample{{Key: []byte("a"), At: 1, Value: 1}, {Key: []byte("b"), At: 1, Value: 2}}

type noNodes struct{}

func (noNodes) NodeAt(context.Context, string, string) (string, bool) { return "", false }

func newSet(t *testing.T) *Set {
	t.Helper()
	source := promconfig.NewSource("prometheus.yml", slog.New(slog.DiscardHandler))
	source.Features.RemoteWrite = true
	queries := inboundmock.NewMockQueries(gomock.NewController(t))
	queries.EXPECT().Samples(gomock.Any(), gomock.Any()).Return(nil, nil, fault.New(fault.NotFound, "", "")).AnyTimes()
	return New(Config{Setup: source, Queries: queries, Nodes: noNodes{}, SenderID: "sender", Clock: states.Clock{}})
}

func use(t *testing.T, s *Set, url, settings string) outbound.Destination {
	t.Helper()
	err := s.c.Setup.Use(fmt.Appendf(nil, "remote_write: [{url: %q%s}]", url, settings), nil, nil)
	if err != nil || s.c.Setup.Current().Err != nil {
		t.Fatal(err, s.c.Setup.Current().Err)
	}
	return s.Current()[0]
}

func TestResponses(t *testing.T) {
	f := func(settings string, status int, header http.Header, want outbound.SendResult) {
		t.Helper()
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				maps.Copy(w.Header(), header)
				w.WriteHeader(status)
			}
		}))
		defer server.Close()
		got := use(t, newSet(t), server.URL, settings).NewRequest(twoSamples).Send(t.Context())
		want.Err = got.Err
		if got != want || (got.Err != nil) != (want.Retry || want.Rejected > 0) {
			t.Errorf("Send=%+v, want %+v", got, want)
		}
	}
	const written = "X-Prometheus-Remote-Write-Samples-Written"
	f("", 204, nil, outbound.SendResult{Sent: 2})
	f("", 500, nil, outbound.SendResult{Retry: true, MayBeStored: true})
	f("", 429, http.Header{"Retry-After": {"7"}}, outbound.SendResult{Retry: true, RetryAfter: 7 * time.Second})
	f("", 503, http.Header{"Retry-After": {"Mon, 01 Jan 2001 00:01:00 GMT"}, "Date": {"Mon, 01 Jan 2001 00:00:00 GMT"}},
		outbound.SendResult{Retry: true, RetryAfter: time.Minute, MayBeStored: true})
	f("", 302, http.Header{"Location": {"/login"}}, outbound.SendResult{Retry: true, IsBlocked: true})
	f("", 400, nil, outbound.SendResult{Rejected: 2})
	f("", 409, nil, outbound.SendResult{Rejected: 2, MayBeDuplicate: true})
	for _, status := range []int{401, 403, 404} {
		f("", status, nil, outbound.SendResult{Retry: true, IsBlocked: true})
	}
	f("", 413, nil, outbound.SendResult{Rejected: 2})
	f(", queue_config: {min_backoff: 1s}", 429, nil, outbound.SendResult{Retry: true})
	f(", queue_config: {retry_on_http_429: false}", 429, nil, outbound.SendResult{Rejected: 2})
	f(", queue_config: {<<: {retry_on_http_429: no}}", 429, nil, outbound.SendResult{Rejected: 2})
	f(version2, 204, nil, outbound.SendResult{Rejected: 2})
	f(version2, 204, http.Header{written: {"2"}}, outbound.SendResult{Sent: 2})
	f(version2, 400, http.Header{written: {"1"}}, outbound.SendResult{Sent: 1, Rejected: 1})
	f(", queue_config: {sample_age_limit: 1h}", 500, nil,
		outbound.SendResult{Dropped: 2, DropReason: "they are older than sample_age_limit"})
}

func TestRepetitionsAreToldFromLosses(t *testing.T) {
	for text, want := range map[string]bool{
		"out of order sample":                 true,
		"duplicate sample for timestamp":      true,
		"out of bounds":                       false,
		"out of order sample\ntoo old sample": false,
		"duplicate label":                     false,
		"series limit exceeded":               false,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, text, http.StatusBadRequest)
		}))
		t.Cleanup(server.Close)
		got := use(t, newSet(t), server.URL, "").NewRequest(twoSamples).Send(t.Context())
		if got.MayBeDuplicate != want {
			t.Errorf("Send=%+v for %q, want MayBeDuplicate=%v", got, text, want)
		}
	}
}

func TestOnlyMimirsSeriesLimitIsFinal(t *testing.T) {
	for text, want := range map[string]meaning{
		"exceeded the active series limit, set to 10000 (err-mimir-max-active-series)": rejected,
		"tenant is above active series limit":                                          throttled,
		"exceeded the ingestion rate limit (err-mimir-tenant-max-ingestion-rate)":      throttled,
	} {
		if got := responseOf(http.StatusTooManyRequests, errors.New(text)).meaning; got != want {
			t.Errorf("%q means %v, want %v", text, got, want)
		}
	}
}

func TestShortSecretsOfAURLAreHidden(t *testing.T) {
	echoing := writesink.Start(t)
	echoing.Status.Store(http.StatusNotFound)
	aborting := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	defer aborting.Close()
	for _, base := range []string{echoing.URL, aborting.URL} {
		d := use(t, newSet(t), strings.Replace(base, "//", "//zq1@", 1)+"/key/zq2?u=w&p=zq3#zq4", "")
		if err := d.NewRequest(twoSamples).Send(t.Context()).Err; err == nil || strings.Contains(err.Error(), "zq") {
			t.Errorf("the error is %v, want one without secrets", err)
		}
	}
}

func TestDroppedExternalLabelsAreNotCompared(t *testing.T) {
	s := newSet(t)
	err := s.c.Setup.Use([]byte(`global: {external_labels: {site: north, replica: a}}
remote_write:
- {name: all, url: "http://127.0.0.1:1"}
- name: some
  url: http://127.0.0.1:1
  write_relabel_configs: [{source_labels: [job], regex: x, action: keep}, {regex: replica, action: labeldrop}]
`), nil, nil)
	const want = "map[all:map[replica:a site:north] some:map[site:north]]"
	if got := fmt.Sprint(s.ExternalLabels()); err != nil || got != want {
		t.Errorf("ExternalLabels=%s (%v), want %s", got, err, want)
	}
}

func TestFailedDialStoresNothing(t *testing.T) {
	refusing := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}
	}}
	d, _ := use(t, newSet(t), writesink.Start(t).URL, "").(*destination)
	if err := d.prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	d.client.Client.Transport = recordingTransport{refusing}
	if got := d.NewRequest(twoSamples).Send(t.Context()); !got.Retry || got.MayBeStored {
		t.Errorf("Send=%+v, want a retry of samples that are not stored", got)
	}
}

func TestErrorsHaveNoSecrets(t *testing.T) {
	sink := writesink.Start(t)
	sink.Status.Store(http.StatusForbidden)
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("hunter2-file"), 0o600); err != nil {
		t.Fatal(err)
	}
	d := use(t, newSet(t), sink.URL+"/hunter2-path?k=hunter2-query",
		", headers: {X-Key: hunter2-header}, authorization: {credentials_file: "+file+"}")
	got := fmt.Sprint(d.NewRequest(twoSamples).Send(t.Context()).Err, d.Settings())
	if strings.Contains(got, "hunter2") || strings.Count(got, "(hidden)") != 4 {
		t.Errorf("the error is %q, want four hidden secrets", got)
	}
}

func TestCertificateMayAppearLater(t *testing.T) {
	server := httptest.NewTLSServer(writesink.Start(t))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "ca.pem")
	d := use(t, newSet(t), server.URL, ", tls_config: {ca_file: "+file+"}")
	before := d.NewRequest(twoSamples).Send(t.Context())
	err := os.WriteFile(
		file,
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
		0o600,
	)
	if after := d.NewRequest(twoSamples).Send(t.Context()); err != nil || !before.Retry || after.Sent != 2 {
		t.Errorf("Send=%+v, then %+v (%v), want a retry that succeeds", before, after, err)
	}
}

func TestIdentityOutlastsReloads(t *testing.T) {
	const relabeling = ", write_relabel_configs: [{regex: a.*, action: labeldrop}]"
	s := newSet(t)
	first := use(t, s, "http://127.0.0.1:1/?token=a", relabeling)
	if use(t, s, "http://127.0.0.1:1/?token=a", relabeling) != first {
		t.Error("an unchanged entry is a new destination")
	}
	if next := use(t, s, "http://127.0.0.1:1/?token=b", ""); next == first || next.Settings() != first.Settings() {
		t.Error("a changed entry must be a new destination with the same ID")
	}
}

func TestKeysAreSplitAsTheyAreParsed(t *testing.T) {
	text := rapid.StringOfN(rapid.RuneFrom([]rune(`aaZZ_ü,={}"\`)), 1, 3, -1)
	property.Check(t, func(t *rapid.T) {
		want := rapid.MapOfN(text, text, 0, 3).Draw(t, "labels")
		var list []metric.Tag
		for key, value := range want {
			list = append(list, metric.Tag{Key: key, Value: value})
		}
		want["__name__"] = text.Draw(t, "name")
		name, nameErr := metric.New(want["__name__"])
		tags, tagsErr := metric.NewTags(list)
		if nameErr != nil || tagsErr != nil {
			t.Skip("invalid")
		}
		got := map[string]string{}
		var names []string
		for _, l := range splitKey(nil, metric.AppendSeriesKey(nil, name, tags)) {
			got[string(l.name)] = string(l.value)
			names = append(names, string(l.name))
		}
		if !maps.Equal(got, want) || !slices.IsSorted(names) {
			t.Fatalf("labels %q in the order %q, want %q", got, names, want)
		}
		kind, _ := metric.New(metric.ExemplarsName)
		about, _ := metric.NewTags(append(list, metric.Tag{Key: metric.AboutTag, Value: name.String()}))
		key := appendExemplarsKey(nil, splitKey(nil, metric.AppendSeriesKey(nil, name, tags)))
		if want := metric.AppendSeriesKey(nil, kind, about); string(key) != string(want) {
			t.Fatalf("the key of exemplars is %s, want %s", key, want)
		}
	})
}
