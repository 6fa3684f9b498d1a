package target_test

import (
	"maps"
	"net/url"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/tests/support/property"
)

func TestRedact(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if got := target.Redact(text); got != want {
			t.Errorf("Redact(%s)=%s, want %s", text, got, want)
		}
	}
	f(`Get "http://me:hunter2@host:80/a": EOF`, `Get "http://me:xxxxx@host:80/a": EOF`)
	f("http://me@example.org:a@b@host/ http://:c@host", "http://me@example.org:xxxxx@host/ http://:xxxxx@host")
	f(`"me:hunter2@host/metrics" is not a valid hostname`, `"me:xxxxx@host/metrics" is not a valid hostname`)
	f(`parse "http://me:ab/c d@host": invalid port ":ab" after host`,
		`parse "http://me:xxxxx@host": invalid port after host`)
	f(`parse "http://me:a%zz@host": invalid URL escape "%zz"`, `parse "http://me:xxxxx@host": invalid URL escape`)
	f("http://me:hunter2%40host:80/metrics", "http://me:xxxxx%40host:80/metrics")
	f("http://host/?format=text&api_key=a%2Fb&x=1", "http://host/?format=text&api_key=xxxxx&x=1")
	f("http://host:1/?target=https%3A%2F%2Fme%3Ahunter2%40site",
		"http://host:1/?target=https%3A%2F%2Fme%3Axxxxx%40site")
	for _, harmless := range []string{
		"http://host:9115/probe?module=a%zz&target=me%40example.org", "http://[::1]:80/a@b", "http://me@host:80/",
		"nginx:1.29@sha256:0123",
	} {
		f(harmless, harmless)
	}
}

// TestAnyPasswordIsRedacted puts unescaped passwords into URLs, as users do, and redacts the resulting output of
// net/url.
func TestAnyPasswordIsRedacted(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		address := "http://me:" + rapid.StringMatching(`Z[Z1%/?#: "\\&=]{0,8}Z`).Draw(t, "password") + "@host:80/path"
		text := address
		if _, err := url.Parse(address); err != nil {
			text = err.Error()
		}
		if got := target.ErrorText(text); strings.Contains(got, "Z") || !strings.Contains(got, "http://me:xxxxx") {
			t.Fatalf("%s became %s", text, got)
		}
	})
}

func TestRedactLabels(t *testing.T) {
	got := target.RedactLabels(map[string]string{
		"__meta_url": "http://me:a@host/?token=b", "__param_token": "c", "__param_module": "http_2xx",
		"instance": "me:d@tcp(host)/", "image": "nginx:1.29@sha256:0123",
	})
	want := map[string]string{
		"__meta_url": "http://me:xxxxx@host/?token=xxxxx", "__param_token": "xxxxx", "__param_module": "http_2xx",
		"instance": "me:xxxxx@tcp(host)/", "image": "nginx:1.29@sha256:0123",
	}
	if !maps.Equal(got, want) {
		t.Errorf("labels %v, want %v", got, want)
	}
}

func TestErrorTextIsBounded(t *testing.T) {
	got := target.ErrorText("first " + strings.Repeat("€", 1<<20) + " last")
	if len(got) > target.ErrorBytesMax+16 || !utf8.ValidString(got) ||
		!strings.HasPrefix(got, "first") || !strings.HasSuffix(got, "last") {
		t.Errorf("%d bytes: %q", len(got), got)
	}
}

func TestErrorsHidePasswordsOutsideURLs(t *testing.T) {
	for text, want := range map[string]string{
		"lookup me:hunter2@host: no such host":         "lookup me:xxxxx@host: no such host",
		"address me:hunter2@host:1: too many colons":   "address me:xxxxx@host:1: too many colons",
		"yaml: unknown anchor 'hunter2' referenced":    "yaml: unknown anchor referenced",
		"dial tcp 127.0.0.1:1: connect: denied to a@b": "dial tcp 127.0.0.1:1: connect: denied to a@b",
	} {
		if got := target.ErrorText(text); got != want {
			t.Errorf("ErrorText(%s)=%s, want %s", text, got, want)
		}
	}
}
