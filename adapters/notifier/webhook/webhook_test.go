package webhook_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	amtemplate "github.com/prometheus/alertmanager/template"

	"github.com/raftmetrics/raftmetrics/adapters/notifier/webhook"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

var fired = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func disk() notification.Notification {
	labels := map[string]string{"alertname": "DiskFull", "host": `a"b`}
	return notification.Notification{
		Group: "g", Identity: labels, Labels: labels, Annotations: map[string]string{"summary": "no room\nat all"},
		Fired: fired, Source: "http://console/graph?g0.expr=x",
	}
}

// serve returns the URL of a receiver, with a token in its path.
func serve(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL + "/services/SECRET-TOKEN"
}

func post(t *testing.T, address, template string, n notification.Notification) error {
	t.Helper()
	w, err := webhook.New(address, webhook.Options{ExternalURL: "http://console", Templated: template != ""})
	if err != nil {
		t.Fatal(err)
	}
	if template != "" {
		if err := w.UseTemplate(template); err != nil {
			t.Fatal(err)
		}
	}
	return w.Post(t.Context(), n)
}

// TestBodyIsAlertmanagers compares with what Alertmanager's documentation shows of webhooks.
func TestBodyIsAlertmanagers(t *testing.T) {
	var got map[string]any
	var keys []string
	address := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
			t.Error(err)
		}
		keys = append(keys, r.Header.Get("Idempotency-Key"))
	})
	ended := disk()
	ended.Ended = fired.Add(time.Minute)
	for _, n := range []notification.Notification{ended, disk(), disk()} {
		if err := post(t, address, "", n); err != nil {
			t.Fatal(err)
		}
	}
	if keys[0] == "" || keys[0] == keys[1] || keys[1] != keys[2] {
		t.Errorf("keys are %q, want the same for the repetition only", keys)
	}
	text, err := json.Marshal(got)
	if err != nil {
		t.Fatal(err)
	}
	labels, notes := `{"alertname":"DiskFull","host":"a\"b"}`, `{"summary":"no room\nat all"}`
	want := `{"alerts":[{"annotations":` + notes +
		`,"endsAt":"0001-01-01T00:00:00Z","fingerprint":"a6f7239c380ca70b","generatorURL":"http://console/graph?g0.expr=x","labels":` + labels +
		`,"startsAt":"2026-01-02T03:04:05Z","status":"firing"}],"commonAnnotations":` + notes + `,"commonLabels":` +
		labels +
		`,"externalURL":"http://console","groupKey":"{}:{alertname=\"DiskFull\", host=\"a\\\"b\"}","groupLabels":` +
		labels + `,"receiver":"raftmetrics","status":"firing","truncatedAlerts":0,"version":"4"}`
	if string(text) != want {
		t.Errorf("the body is\n%s, want\n%s", text, want)
	}
}

func TestTemplate(t *testing.T) {
	var body, kind string
	address := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		body, kind = string(text), r.Header.Get("Content-Type")
	})
	for _, c := range []struct{ template, body, kind string }{
		{`{"text": {{ printf "%s: %s" (.Status | toUpper) .CommonAnnotations.summary ` +
			`| toJson }}}`, `{"text": "FIRING: no room\nat all"}`, "application/json"},
		{`{{ range .Alerts.Firing }}{{ .Labels.SortedPairs.Values | join "/" }} {{ .Labels.none }} {{ date "15:04" ` +
			`(tz "Europe/Rome" .StartsAt) }}{{ end }}`, `DiskFull/a"b  04:04`, "text/plain; charset=utf-8"},
		{`{{ reReplaceAll "D(.).*" "$1" .CommonLabels.alertname }}{{ if match "^Disk" .CommonLabels.alertname }}!{{ ` +
			`end }} {{ humanizeDuration 61 }}`, `i! 1m 1s`, "text/plain; charset=utf-8"},
		{`{{ template "slack.default.title" . ` +
			`}}|{{ title "DISK full" }}`, `[FIRING:1] DiskFull a"b |Disk Full`, "text/plain; charset=utf-8"},
		{`{{ .CommonLabels }}|{{ .NotificationReason ` +
			`}}|{{ .Version }}`, `alertname=DiskFull, host=a"b|first notification|4`, "text/plain; charset=utf-8"},
	} {
		if err := post(t, address, c.template, disk()); err != nil || body != c.body || kind != c.kind {
			t.Errorf("%s\nsends %q as %q, %v; want %q as %q", c.template, body, kind, err, c.body, c.kind)
		}
	}
	w, err := webhook.New(address, webhook.Options{Templated: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.UseTemplate("{{ .Alerts"); fault.KindOf(err) != fault.Invalid {
		t.Errorf("a wrong template: %v", err)
	}
	if err := w.Post(t.Context(), disk()); fault.KindOf(err) != fault.Unavailable {
		t.Errorf("without a template: %v", err)
	}
	if err := post(t, address, `{{ index .Alerts 7 }}`, disk()); fault.KindOf(err) != fault.Unavailable {
		t.Errorf("a template that fails: %v", err)
	}
}

func TestTemplateIsTriedOnASample(t *testing.T) {
	address := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("a request was made") })
	w, err := webhook.New(address, webhook.Options{Templated: true})
	if err != nil {
		t.Fatal(err)
	}
	resolved := disk()
	resolved.Ended = fired
	for text, want := range map[string]struct{ warning, post string }{
		`{{ template "none" . }}`:                         {"template_failed", "template_failed"},
		`{{ range 2000 }}{{ printf "%999d" 1 }}{{ end }}`: {"template_failed", "template_failed"},
		"{{ define \"a\" }}a{{ end }}\n":                  {"template_empty", "template_empty"},
		`{{ range .Alerts.Firing }}fires{{ end }} `:       {"", "template_empty"},
	} {
		if err := w.UseTemplate(text); err != nil {
			t.Fatal(err)
		}
		warning := ""
		if err := w.TemplateWarning(); err != nil {
			warning = fault.From(err).Code()
		}
		if err := w.Post(t.Context(), resolved); warning != want.warning || fault.From(err).Code() != want.post {
			t.Errorf("%s: warning %q, Post=%v; want %v", text, warning, err, want)
		}
	}
}

// TestTemplatesHaveAlertmanagersData fails when a new version of Alertmanager adds a field.
func TestTemplatesHaveAlertmanagersData(t *testing.T) {
	address := serve(t, func(http.ResponseWriter, *http.Request) {})
	for field := range reflect.TypeFor[amtemplate.Data]().Fields() {
		if !field.IsExported() {
			continue
		}
		if err := post(t, address, "x{{ ."+field.Name+" }}", disk()); err != nil {
			t.Error(err)
		}
	}
}

func TestResponses(t *testing.T) {
	status, after := 0, ""
	address := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Retry-After", after)
		w.Header().Set("Date", fired.Format(http.TimeFormat))
		w.Header().Set("Location", "/")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, "no hook at "+r.URL.Path)
	})
	for _, c := range []struct {
		status int
		after  string
		kind   fault.Kind
		wait   time.Duration
	}{
		{429, "30", fault.Exhausted, 30 * time.Second},
		{429, "0.5", fault.Exhausted, 500 * time.Millisecond},
		{429, "Fri, 02 Jan 2026 03:05:05 GMT", fault.Exhausted, time.Minute},
		{429, "Fri, 02 Jan 2026 03:00:00 GMT", fault.Exhausted, 0},
		{429, "NaN", fault.Exhausted, 0},
		{503, "99999999999999999999", fault.Unavailable, time.Hour},
		{503, "999999", fault.Unavailable, time.Hour},
		{500, "", fault.Unavailable, 0},
		{408, "", fault.Timeout, 0},
		{404, "", fault.Unprocessable, 0},
		{302, "", fault.Unprocessable, 0},
	} {
		status, after = c.status, c.after
		err := post(t, address, "", disk())
		if fault.KindOf(err) != c.kind || fault.From(err).RetryAfter() != c.wait ||
			strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%d: %v (kind %v, again after %v)", c.status, err, fault.KindOf(err), fault.From(err).RetryAfter())
		}
	}
}

func TestUnreachable(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	server.Close()
	err := post(t, server.URL+"/SECRET-TOKEN", "", disk())
	if fault.KindOf(err) != fault.Unavailable || strings.Contains(err.Error(), "SECRET") {
		t.Errorf("a receiver that is gone: %v", err)
	}
	if _, err := webhook.New("hooks/SECRET", webhook.Options{}); err == nil || strings.Contains(err.Error(), "SECRET") {
		t.Errorf("a wrong address: %v", err)
	}
}

// TestEchoedSecretsAreHidden has a receiver that repeats the request in its error.
func TestEchoedSecretsAreHidden(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		http.Error(w, r.RequestURI+" "+r.FormValue("k")+" "+r.Header.Get("Authorization")+" "+password,
			http.StatusForbidden)
	}))
	defer server.Close()
	err := post(t, "http://me:pw1@"+server.Listener.Addr().String()+"/SECRET%2fa?k=SECRET%2fb%3D&SECRET-c", "", disk())
	if want := `"/(hidden)?k=(hidden)&(hidden) (hidden) Basic (hidden) (hidden)"`; err == nil ||
		!strings.HasSuffix(err.Error(), want) {
		t.Errorf("%v, want %s", err, want)
	}
}
