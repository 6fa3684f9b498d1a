package alertmanagers

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/backoff"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

const (
	// responseBytesMax bounds what is read of a response.
	responseBytesMax = 64 << 10
)

var retryBackoff = backoff.Exponential{First: time.Second, Max: 30 * time.Second}

// Relabel returns the labels that an Alertmanager gets, or false if it does not get the alert.
type Relabel func(labels map[string]string) (map[string]string, bool)

// Server is an Alertmanager.
type Server struct {
	URL     *url.URL // of its alerts endpoint
	Client  *http.Client
	Timeout time.Duration
	Relabel Relabel      // nil if labels are sent unchanged
	Logger  *slog.Logger // of deliveries; may be nil
	trial   bool
}

// Name returns its display name, without secrets.
func (s Server) Name() string { return "the Alertmanager at " + s.URL.Host }

// alert is an alert in Alertmanager's API.
type alert struct {
	Labels       map[string]string `json:"labels"`
	Annotations  map[string]string `json:"annotations"`
	StartsAt     time.Time         `json:"startsAt"`
	EndsAt       time.Time         `json:"endsAt"`
	GeneratorURL string            `json:"generatorURL,omitempty"`
}

// alerts returns notifications as Prometheus sends them.
func (s Server) alerts(notifications []notification.Notification) []alert {
	list := make([]alert, 0, len(notifications))
	for _, n := range notifications {
		a := alert{
			Labels: n.Labels, Annotations: n.Annotations, StartsAt: n.Fired, EndsAt: n.Until, GeneratorURL: n.Source,
		}
		if !n.Fires() {
			a.EndsAt = n.Ended
		}
		if s.Relabel != nil {
			labels, wanted := s.Relabel(n.Labels)
			if !wanted {
				continue
			}
			a.Labels = labels
		}
		list = append(list, a)
	}
	return list
}

// post sends notifications in one request.
func (s Server) post(ctx context.Context, notifications []notification.Notification) error {
	list := s.alerts(notifications)
	if len(list) == 0 || s.trial {
		return nil
	}
	body, err := json.Marshal(list)
	if err != nil {
		return fmt.Errorf("encode alerts: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.URL.String(), bytes.NewReader(body))
	if err != nil {
		return fault.New(fault.Unprocessable, "alertmanager_refused", s.Name()+" cannot be called")
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "RaftMetrics")
	response, err := s.Client.Do(req)
	if err != nil {
		if wrapped, ok := errors.AsType[*url.Error](err); ok {
			err = wrapped.Err // without the URL, which may have a password
		}
		if ctx.Err() != nil {
			return fault.Newf(fault.Timeout, "alertmanager_silent", "%s did not respond within %v", s.Name(), s.Timeout)
		}
		return fault.Newf(fault.Unavailable, "alertmanager_silent", "%s is unreachable: %s", s.Name(),
			target.ErrorText(err.Error()))
	}
	defer func() { _ = response.Body.Close() }()
	_, _ = io.Copy(io.Discard, io.LimitReader(response.Body, responseBytesMax)) // so that the connection is reused
	switch code := response.StatusCode; {
	case code/100 == 2:
		return nil
	case code >= http.StatusInternalServerError || code == http.StatusTooManyRequests:
		return fault.Newf(fault.Unavailable, "alertmanager_refused", "%s responded with %d %s", s.Name(), code,
			http.StatusText(code))
	default:
		return fault.Newf(fault.Unprocessable, "alertmanager_refused", "%s responded with %d %s", s.Name(), code,
			http.StatusText(code))
	}
}

// sendLoop sends what is queued for one Alertmanager.
type sendLoop struct {
	server  Server
	queue   *queue
	failure atomic.Pointer[error] // of the last request
}

// run sends until ctx ends.
func (l *sendLoop) run(ctx context.Context) {
	failures := 0
	delivered := deliveryLog{validUntil: map[string]time.Time{}}
	for {
		batch := l.queue.next(time.Now())
		if len(batch) == 0 {
			if failed := l.failure.Load(); failed != nil && fault.KindOf(*failed) != fault.Unprocessable {
				l.failure.Store(nil) // The notifications that failed have expired.
			}
			select {
			case <-ctx.Done():
				return
			case <-l.queue.filled:
			}
			continue
		}
		err := l.server.post(ctx, batch)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			l.failure.Store(nil)
			delivered.add(ctx, l.server, batch)
		} else {
			l.failure.Store(&err)
		}
		if err == nil || fault.KindOf(err) == fault.Unprocessable { // Rejected alerts are resent in a minute anyway.
			l.queue.done(batch)
			failures = 0
			continue
		}
		failures++
		select {
		case <-ctx.Done():
			return
		case <-time.After(retryBackoff.Delay(failures)):
		}
	}
}
