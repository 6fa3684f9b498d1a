// Package webhook sends notifications to a URL that the operator names: as the JSON of Alertmanager's webhooks, or
// rendered by a template for a chat service. It also pings the URL of the heartbeat.
package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var (
	_ outbound.Webhook           = (*Webhook)(nil)
	_ outbound.HeartbeatReceiver = (*Webhook)(nil)
)

// requestTimeout is how long the receiver may take to respond.
const requestTimeout = 10 * time.Second

// Options are the settings of a Webhook besides its URL.
type Options struct {
	ExternalURL string       // of the console, for links
	Templated   bool         // nothing is sent until UseTemplate has succeeded
	Logger      *slog.Logger // gets each delivery; may be nil
	Trial       bool         // requests are logged instead of sent
}

// Webhook is a receiver of notifications. It is safe for concurrent use.
type Webhook struct {
	url      *url.URL
	options  Options
	template atomic.Pointer[bodyTemplate]
	client   *http.Client
}

// New returns the webhook at a URL. Its error does not quote the URL, which may hold a secret.
func New(address string, options Options) (*Webhook, error) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, fault.Field("address", "cannot be used", "http://host/path or https://host/path")
	}
	if options.Logger == nil {
		options.Logger = slog.New(slog.DiscardHandler)
	}
	// Following a redirect would lose the body.
	keepResponse := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Webhook{url: u, options: options, client: &http.Client{CheckRedirect: keepResponse}}, nil
}

// UseTemplate replaces the template of the body. One that does not parse changes nothing.
func (w *Webhook) UseTemplate(text string) error {
	t, err := parseTemplate(text, w.options.ExternalURL)
	if err == nil {
		w.template.Store(t)
	}
	return err
}

// TemplateWarning returns why the template in use failed on a sample alert, or nil. It may still work on real ones.
func (w *Webhook) TemplateWarning() error {
	if t := w.template.Load(); t != nil {
		return t.warning
	}
	return nil
}

func (w *Webhook) name() string { return "the webhook at " + w.url.Host }

// Post implements outbound.Webhook.
func (w *Webhook) Post(ctx context.Context, n notification.Notification) error {
	body, err := w.body(n)
	if err != nil {
		return err
	}
	header := http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {n.Key()}}
	if !json.Valid(body) {
		header.Set("Content-Type", "text/plain; charset=utf-8")
	}
	message := "notification withheld"
	if !w.options.Trial {
		message = "notification delivered"
		if err := w.do(ctx, http.MethodPost, header, body); err != nil {
			return err
		}
	}
	status := "resolved"
	if n.Fires() {
		status = "firing"
	}
	w.options.Logger.InfoContext(ctx, message, "receiver", w.name(), "status", status,
		"alert", notification.AlertID(n.Labels), "key", n.Key())
	return nil
}

// Ping implements outbound.HeartbeatReceiver.
func (w *Webhook) Ping(ctx context.Context) error {
	if w.options.Trial {
		w.options.Logger.InfoContext(ctx, "heartbeat withheld", "receiver", w.name())
		return nil
	}
	return w.do(ctx, http.MethodGet, http.Header{}, nil)
}

func (w *Webhook) body(n notification.Notification) ([]byte, error) {
	m := newMessage(n, w.options.ExternalURL)
	if !w.options.Templated {
		return json.Marshal(m)
	}
	t := w.template.Load()
	if t == nil {
		return nil, fault.New(fault.Unavailable, "template_missing", "the webhook's template cannot be used")
	}
	return t.render(m)
}

func (w *Webhook) do(ctx context.Context, method string, header http.Header, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, w.url.String(), bytes.NewReader(body))
	if err != nil {
		return fault.New(fault.Unprocessable, "webhook_refused", w.name()+" cannot be called")
	}
	req.Header = header
	req.Header.Set("User-Agent", "RaftMetrics")
	response, err := w.client.Do(req)
	if err != nil {
		return w.transportError(ctx, err)
	}
	defer func() { _ = response.Body.Close() }()
	return w.statusError(response)
}
