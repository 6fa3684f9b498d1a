package webhook

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/retryafter"
	"github.com/raftmetrics/raftmetrics/adapters/secrets"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// responseBytesMax bounds what is read of a response, and excerptBytesMax what an error quotes of it.
	responseBytesMax = 64 << 10
	excerptBytesMax  = 200
	// excerptSeparator precedes the quoted excerpt in an error.
	excerptSeparator = ": "
	// retryAfterMax bounds the pause that a receiver may ask for.
	retryAfterMax = time.Hour
)

// transportError returns the error for a request that got no response, without the URL.
func (w *Webhook) transportError(ctx context.Context, err error) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err
	}
	if ctx.Err() != nil {
		return fault.Newf(fault.Timeout, "webhook_silent", "%s did not respond within %v", w.name(), requestTimeout)
	}
	return fault.Newf(fault.Unavailable, "webhook_silent", "%s is unreachable: %s", w.name(), w.redact(err.Error()))
}

// statusError reads a response, and returns an error unless its status is 2xx.
func (w *Webhook) statusError(response *http.Response) error {
	body, _ := io.ReadAll(io.LimitReader(response.Body, responseBytesMax)) // Only the status decides.
	code := response.StatusCode
	if code/100 == 2 {
		return nil
	}
	excerpt := strings.TrimSpace(w.redact(string(body)))
	if len(excerpt) > excerptBytesMax {
		excerpt = strings.ToValidUTF8(excerpt[:excerptBytesMax], "") + "…"
	}
	if excerpt != "" {
		excerpt = excerptSeparator + strconv.Quote(excerpt)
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
	err := fault.Newf(kind, "webhook_refused", "%s responded with %d %s%s", w.name(), code,
		http.StatusText(code), excerpt)
	return err.WithRetryAfter(min(max(retryafter.Parse(response.Header), 0), retryAfterMax))
}

// redact removes the parts of the URL that may be secrets from a string.
func (w *Webhook) redact(text string) string {
	var set secrets.Set
	set.AddURL(w.url)
	return set.Hide(text)
}
