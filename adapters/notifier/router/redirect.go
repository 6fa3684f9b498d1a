package router

import (
	"context"
	"fmt"
	"net/http/httptrace"
	"strings"
	"sync"

	"github.com/prometheus/alertmanager/notify"
	"go.yaml.in/yaml/v2"
)

// redirectWatch notices that a redirect has dropped the body of a notification. The integrations' HTTP client can only
// follow all redirects or none, and 307 and 308 deliver. So it looks at the requests: every integration ends with one
// that has a body, unless the client has repeated it as a GET.
type redirectWatch struct {
	mu struct {
		sync.Mutex
		current, last tracedRequest
		hadBody       bool // any request
	}
}

// tracedRequest is what the headers of a request say.
type tracedRequest struct {
	host    string
	hasBody bool
}

// trace returns a context whose requests are watched.
func (w *redirectWatch) trace(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		WroteHeaderField: func(key string, values []string) {
			w.mu.Lock()
			defer w.mu.Unlock()
			switch strings.ToLower(key) {
			case "host", ":authority":
				w.mu.current.host = strings.Join(values, "")
			case "content-length", "transfer-encoding":
				w.mu.current.hasBody = true
				w.mu.hadBody = true
			}
			w.mu.last = w.mu.current
		},
		GetConn: func(string) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.mu.current = tracedRequest{}
		},
	})
}

// check returns the verdict of an integration, or a failure if it is a success without the body.
func (w *redirectWatch) check(verdict notify.NotifyVerdict) notify.NotifyVerdict {
	w.mu.Lock()
	defer w.mu.Unlock()
	if verdict.Err() != nil || !w.mu.hadBody || w.mu.last.hasBody {
		return verdict
	}
	return notify.Unrecoverable(fmt.Errorf(
		"a redirect (301, 302 or 303) to %s dropped the notification; use the final URL, or set "+
			"follow_redirects: true in http_config if the receiver acts before it redirects", w.mu.last.host,
	), notify.DefaultReason)
}

// redirectSettings are the values of follow_redirects as a file spells them. Alertmanager's parser fills in true, so
// its result does not say who has asked for that.
type redirectSettings struct {
	Global    httpSettings
	Receivers []struct {
		Name     string
		Sections map[string]integrationSettings `yaml:",inline"`
	}
}

type httpSettings struct {
	HTTP *struct {
		FollowRedirects bool `yaml:"follow_redirects"`
	} `yaml:"http_config"`
}

// integrationSettings is a section such as webhook_configs.
type integrationSettings []httpSettings

// UnmarshalYAML implements yaml.Unmarshaler. It leaves the other sections of a receiver empty.
func (s *integrationSettings) UnmarshalYAML(unmarshal func(any) error) error {
	_ = unmarshal((*[]httpSettings)(s))
	return nil
}

// parseRedirectSettings takes a file that Alertmanager's parser has accepted.
func parseRedirectSettings(content []byte) (s redirectSettings) {
	_ = yaml.Unmarshal(content, &s)
	return s
}

// trustsRedirects reports whether the http_config of an integration, or else the global one, says follow_redirects: true.
func (s *redirectSettings) trustsRedirects(receiver string, integration *notify.Integration) bool {
	settings := s.Global.HTTP
	for _, r := range s.Receivers {
		section := r.Sections[integration.Name()+"_configs"]
		if i := integration.Index(); r.Name == receiver && i < len(section) && section[i].HTTP != nil {
			settings = section[i].HTTP
		}
	}
	return settings != nil && settings.FollowRedirects
}
