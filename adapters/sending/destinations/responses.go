package destinations

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"

	"github.com/prometheus/prometheus/storage/remote"

	"github.com/raftmetrics/raftmetrics/adapters/format/retryafter"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// meaning is what a failed attempt says about its samples.
type meaning int

const (
	rejected    meaning = iota // the receiver has stored all that it ever will
	conflicting                // likewise, but a repetition gets this response, too
	unavailable                // retry; the receiver may have stored some
	throttled                  // retry, unless retry_on_http_429 is false
	blocked                    // retry; the URL or the credentials are wrong, at least for now
)

// response is a kind of response. The protocol has few statuses, so some kinds differ only in their text.
type response struct {
	status  int
	text    *regexp.Regexp // nil for any
	meaning meaning
	advice  string
}

var (
	boundsText     = regexp.MustCompile(`(?i)out.of.bounds|too.old|too.far`)
	repetitionText = regexp.MustCompile(`(?i)out.of.order|duplicate.(sample|timestamp)|409 Conflict`)
	mimirLimitText = regexp.MustCompile(`err-mimir-max-active-series`)
)

// responses says what each response means; the first match counts. For the others the specification applies: network
// errors and 5xx are retried, and all else is final. docs/remote-write.md has this table for users.
var responses = []response{
	// For samples that do not fit their series, Prometheus and Mimir respond with 400, and Thanos with 409.
	{http.StatusBadRequest, boundsText, rejected, ""},
	{http.StatusBadRequest, repetitionText, conflicting, ""},
	{http.StatusConflict, boundsText, rejected, ""},
	{http.StatusConflict, nil, conflicting, ""},
	// The specification makes these final, which would discard a whole backlog in seconds. vmagent retries them, too.
	{http.StatusUnauthorized, nil, blocked, "check the credentials"},
	{http.StatusForbidden, nil, blocked, "check the credentials and their permissions"},
	{http.StatusNotFound, nil, blocked, "check the url; only an entry with a name keeps its backlog if you change it"},
	{http.StatusRequestEntityTooLarge, nil, rejected, "lower max_samples_per_send"},
	// At its series limit Mimir has stored the known series, which a retry would hold up. Thanos stores nothing.
	{http.StatusTooManyRequests, mimirLimitText, rejected, "raise the limit, or drop series in write_relabel_configs"},
	{http.StatusTooManyRequests, nil, throttled, ""},
}

// responseOf classifies an error of Prometheus' client. status is 0 without a response.
func responseOf(status int, err error) response {
	for _, r := range responses {
		if r.status == status && (r.text == nil || r.text.MatchString(err.Error())) {
			return r
		}
	}
	if _, is := errors.AsType[remote.RecoverableError](err); is {
		return response{meaning: unavailable}
	}
	return response{meaning: rejected}
}

// failureOf returns the result of a failed attempt, without its counts.
func (d *destination) failureOf(x exchange, err error) outbound.SendResult {
	r := responseOf(x.status, err)
	result := outbound.SendResult{Err: d.redact(err, x.request), RetryAfter: retryafter.Parse(x.header)}
	if r.advice != "" {
		result.Err = fmt.Errorf("%w; %s", result.Err, r.advice)
	}
	switch r.meaning {
	case rejected:
	case conflicting:
		result.MayBeDuplicate = true
	case unavailable:
		result.Retry = true
		result.MayBeStored = !x.hasDialFailed
	case throttled:
		result.Retry = d.entry.QueueConfig.RetryOnRateLimit
	case blocked:
		result.Retry = true
		result.IsBlocked = true
	}
	return result
}
