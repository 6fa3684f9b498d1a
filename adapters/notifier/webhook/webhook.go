// Package webhook sends notices of alerts to an address that the operator names: in the form in which Alertmanager calls webhooks,
// or as a template writes them, so that chat services understand them.
package webhook

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"html"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"text/template"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

var _ outbound.Webhook = (*Webhook)(nil)

const (
	// postMax is how long the receiver may take to answer.
	postMax = 10 * time.Second
	// responseBytesMax bounds what is read of an answer. Errors show as much of it as responseShownMax.
	responseBytesMax = 64 << 10
	responseShownMax = 200
	// retryAfterMax bounds how long a receiver may ask to be left alone.
	retryAfterMax = time.Hour
	// hiddenLeast is the length from which on a part of the address may be a secret.
	hiddenLeast = 6
)

// Webhook is a receiver of notices.
type Webhook struct {
	address   *url.URL
	external  string
	templated bool
	template  atomic.Pointer[template.Template] // nil: there is none that can be used
	client    *http.Client
}

// New returns the webhook at an address. external is the address of the console, for links. templated says that UseTemplate will be
// called, and nothing is sent before.
func New(address, external string, templated bool) (*Webhook, error) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, fault.Field("address", "cannot be used", "http://host/path or https://host/path") // it may hold a secret
	}
	return &Webhook{address: u, external: external, templated: templated, client: &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // it would lose the body
	}}, nil
}

// UseTemplate makes a template write what is sent from now on. A wrong one changes nothing.
func (w *Webhook) UseTemplate(text string) error {
	t, err := parse(text)
	if err == nil {
		w.template.Store(t)
	}
	return err
}

// Name returns the receiver's name for people.
func (w *Webhook) Name() string { return "the webhook at " + w.address.Host }

// Post implements outbound.Webhook.
func (w *Webhook) Post(ctx context.Context, n notification.Notification) error {
	body, kind, err := w.body(n)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, postMax)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, w.address.String(), bytes.NewReader(body))
	if err != nil {
		return fault.New(fault.Unprocessable, "webhook_refused", w.Name()+" cannot be called")
	}
	req.Header.Set("Content-Type", kind)
	req.Header.Set("User-Agent", "RaftMetrics")
	req.Header.Set("Idempotency-Key", n.Key())
	response, err := w.client.Do(req)
	if err != nil {
		return w.unreached(ctx, err)
	}
	defer func() { _ = response.Body.Close() }()
	said, _ := io.ReadAll(io.LimitReader(response.Body, responseBytesMax)) // the status counts
	return w.judge(response, said)
}

// unreached returns the error for a receiver that did not answer, without its address.
func (w *Webhook) unreached(ctx context.Context, err error) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err
	}
	if ctx.Err() != nil {
		return fault.Newf(fault.Timeout, "webhook_silent", "%s did not answer within %v", w.Name(), postMax)
	}
	return fault.Newf(fault.Unavailable, "webhook_silent", "%s is not reached: %s", w.Name(), w.hide(err.Error()))
}

// judge returns nil if the receiver took the notice.
func (w *Webhook) judge(response *http.Response, said []byte) error {
	code := response.StatusCode
	if code/100 == 2 {
		return nil
	}
	shown := strings.TrimSpace(w.hide(string(said)))
	if len(shown) > responseShownMax {
		shown = strings.ToValidUTF8(shown[:responseShownMax], "") + "…"
	}
	if shown != "" {
		shown = ": " + strconv.Quote(shown)
	}
	kind := fault.Unprocessable
	switch {
	case code == http.StatusTooManyRequests:
		kind = fault.Exhausted
	case code == http.StatusRequestTimeout:
		kind = fault.Timeout
	case code >= http.StatusInternalServerError:
		kind = fault.Unavailable
	}
	rejection := fault.Newf(kind, "webhook_refused", "%s answered %d %s%s", w.Name(), code, http.StatusText(code), shown)
	if seconds, err := strconv.Atoi(response.Header.Get("Retry-After")); err == nil && seconds > 0 {
		return rejection.WithRetryAfter(min(time.Duration(min(seconds, 1<<20))*time.Second, retryAfterMax))
	}
	return rejection
}

// hide takes those parts of the address out of a text that may be secrets, in the forms in which a receiver may repeat
// them: as they were sent, decoded, or encoded again for a URL, JSON or HTML.
func (w *Webhook) hide(text string) string {
	parts := slices.Concat(strings.Split(w.address.Path, "/"), strings.Split(w.address.EscapedPath(), "/"))
	for pair := range strings.SplitSeq(w.address.RawQuery, "&") {
		value := pair[strings.IndexByte(pair, '=')+1:]
		decoded, _ := url.QueryUnescape(value) // empty after an error
		parts = append(parts, value, decoded)
	}
	user := w.address.User.Username()
	password, _ := w.address.User.Password()
	parts = slices.DeleteFunc(append(parts, user), func(part string) bool { return len(part) < hiddenLeast })
	if w.address.User != nil {
		parts = append(parts, base64.StdEncoding.EncodeToString([]byte(user+":"+password)))
	}
	if password != "" {
		parts = append(parts, password)
	}
	var forms []string
	for _, part := range parts {
		quoted, _ := json.Marshal(part) // never fails
		forms = append(forms, part, url.QueryEscape(part), url.PathEscape(part), html.EscapeString(part),
			string(quoted[1:len(quoted)-1]), strings.ReplaceAll(part, "/", `\/`))
	}
	slices.SortFunc(forms, func(a, b string) int { return len(b) - len(a) }) // One secret may contain another.
	var pairs []string
	for _, form := range forms {
		pairs = append(pairs, form, "(hidden)")
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// body returns the request's body and its type.
func (w *Webhook) body(n notification.Notification) (body []byte, kind string, err error) {
	message := newMessage(n, w.external)
	if !w.templated {
		body, err = json.Marshal(message)
		return body, "application/json", err
	}
	t := w.template.Load()
	if t == nil {
		return nil, "", fault.New(fault.Unavailable, "template_missing", "the template of the webhook cannot be used")
	}
	var out bytes.Buffer
	if err := t.Execute(&limited{to: &out, left: bodyBytesMax}, message); err != nil {
		return nil, "", fault.New(fault.Unavailable, "template_failed", "the template of the webhook fails: "+err.Error()) // until somebody mends it
	}
	if json.Valid(out.Bytes()) {
		return out.Bytes(), "application/json", nil
	}
	return out.Bytes(), "text/plain; charset=utf-8", nil
}
