package alertmanagers

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

const (
	// The time between two tries grows from the first to the second.
	retryLeast = time.Second
	retryMost  = 30 * time.Second
	// responseBytesMax bounds what is read of an answer.
	responseBytesMax = 64 << 10
)

// Relabel returns the labels that an Alertmanager gets, or false if it does not get the alert.
type Relabel func(labels map[string]string) (map[string]string, bool)

// Server is an Alertmanager.
type Server struct {
	URL     *url.URL // of its API for alerts
	Client  *http.Client
	Timeout time.Duration
	Relabel Relabel // nil: all as they are
}

// Name returns its name for people, without secrets.
func (s Server) Name() string { return "the Alertmanager at " + s.URL.Host }

// alert is an alert in Alertmanager's API.
type alert struct {
	Labels       map[string]string `json:"labels"`
	Annotations  map[string]string `json:"annotations"`
	StartsAt     time.Time         `json:"startsAt"`
	EndsAt       time.Time         `json:"endsAt"`
	GeneratorURL string            `json:"generatorURL,omitempty"`
}

// alerts returns notices as Prometheus sends them.
func (s Server) alerts(notifications []notification.Notification) []alert {
	list := make([]alert, 0, len(notifications))
	for _, n := range notifications {
		a := alert{Labels: n.Labels, Annotations: n.Annotations, StartsAt: n.Fired, EndsAt: n.Until, GeneratorURL: n.Source}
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

// post sends notices in one request.
func (s Server) post(ctx context.Context, notifications []notification.Notification) error {
	list := s.alerts(notifications)
	if len(list) == 0 {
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
			err = wrapped.Err // without the address, which may have a password
		}
		if ctx.Err() != nil {
			return fault.Newf(fault.Timeout, "alertmanager_silent", "%s did not answer within %v", s.Name(), s.Timeout)
		}
		return fault.Newf(fault.Unavailable, "alertmanager_silent", "%s is not reached: %s", s.Name(),
			target.ErrorText(err.Error()))
	}
	defer func() { _ = response.Body.Close() }()
	_, _ = io.Copy(io.Discard, io.LimitReader(response.Body, responseBytesMax)) // so that the connection is used again
	switch code := response.StatusCode; {
	case code/100 == 2:
		return nil
	case code >= http.StatusInternalServerError || code == http.StatusTooManyRequests:
		return fault.Newf(fault.Unavailable, "alertmanager_refused", "%s answered %d %s", s.Name(), code, http.StatusText(code))
	default:
		return fault.Newf(fault.Unprocessable, "alertmanager_refused", "%s answered %d %s", s.Name(), code, http.StatusText(code))
	}
}

// feed sends what is queued for one Alertmanager.
type feed struct {
	server  Server
	queue   *queue
	failure atomic.Pointer[error] // of the last request
}

// run sends until ctx ends.
func (f *feed) run(ctx context.Context) {
	wait := retryLeast
	for {
		batch := f.queue.next(time.Now())
		if len(batch) == 0 {
			if failed := f.failure.Load(); failed != nil && fault.KindOf(*failed) != fault.Unprocessable {
				f.failure.Store(nil) // what was not taken is out of date
			}
			select {
			case <-ctx.Done():
				return
			case <-f.queue.filled:
			}
			continue
		}
		err := f.server.post(ctx, batch)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			f.failure.Store(nil)
		} else {
			f.failure.Store(&err)
		}
		if err == nil || fault.KindOf(err) == fault.Unprocessable { // the alerts of that come again in a minute
			f.queue.done(batch)
			wait = retryLeast
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		wait = min(2*wait, retryMost)
	}
}
