package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// alertmanager counts the notifications that a real Alertmanager would send: one when an alert fires, and one when it
// resolves.
type alertmanager struct {
	address  string
	requests atomic.Int64
	paged    atomic.Bool // it got the page of last resort, which requests does not count
	// started is when all groups had started. An alert that was pending by then may lack most of its period, and
	// resolve during the first failover before it is sent.
	started time.Time
	// outage is the start of a period in which no node could send, or zero. During it the Alertmanager may consider an
	// alert resolved, and it never receives one that fired and resolved before the rules caught up.
	outage time.Time
	mu     struct {
		sync.Mutex
		groups map[string][]*notified // by the label group, in their order
	}
}

// notified is an alert for which a notification was sent.
type notified struct {
	starts  time.Time // from its first message
	first   time.Time // when that arrived
	until   time.Time // from the latest message
	resends int
	moved   int // messages with another start time
	ended   bool
	lapsed  int // how often it expired and fired again
}

func newAlertmanager(t *testing.T) *alertmanager {
	t.Helper()
	am := &alertmanager{}
	am.mu.groups = map[string][]*notified{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var alerts []struct {
			Labels           map[string]string
			StartsAt, EndsAt time.Time
		}
		if err := json.NewDecoder(r.Body).Decode(&alerts); err != nil || r.URL.Path != "/api/v2/alerts" {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		if len(alerts) == 1 && alerts[0].Labels["alertname"] == "RaftMetricsMonitoringDown" {
			am.paged.Store(true)
			return
		}
		am.requests.Add(1)
		for _, a := range alerts {
			am.take(a.Labels["group"], a.StartsAt, a.EndsAt, time.Now())
		}
	}))
	t.Cleanup(server.Close)
	am.address = strings.TrimPrefix(server.URL, "http://")
	return am
}

// take handles a message about a group's alert, like an Alertmanager that notifies immediately.
func (am *alertmanager) take(group string, starts, ends, now time.Time) {
	am.mu.Lock()
	defer am.mu.Unlock()
	list := am.mu.groups[group]
	if len(list) > 0 {
		last := list[len(list)-1]
		lapsed := !last.until.After(now) && !last.ended && starts.Equal(last.starts)
		if last.until.After(now) || !ends.After(now) || lapsed {
			last.resends++
			if !starts.Equal(last.starts) {
				last.moved++
			}
			if lapsed && ends.After(now) {
				last.lapsed++
			}
			last.until, last.ended = ends, !ends.After(now)
			return
		}
	}
	if ends.After(now) {
		am.mu.groups[group] = append(list, &notified{starts: starts, first: now, until: ends})
	}
}

// check compares the notifications with the stored alerts, and returns the number of those alerts.
func (am *alertmanager) check(
	group string, shown []points, interval time.Duration,
) (alerts int, summary string, err error) {
	type span struct{ from, to time.Time }
	var fired []span
	if len(shown) == 1 {
		before := 0.
		for i := range shown[0].Values {
			at, _ := shown[0].at(i)
			if at-before > interval.Seconds() {
				fired = append(fired, span{from: time.Unix(int64(at), 0)})
			}
			fired[len(fired)-1].to = time.Unix(int64(at), 0)
			before = at
		}
	}
	am.mu.Lock()
	defer am.mu.Unlock()
	list := am.mu.groups[group]
	inOutage := func(at time.Time) bool { return !am.outage.IsZero() && at.After(am.outage) }
	is := func(n *notified, f span) bool { // an outage may delay it
		return n.starts.Equal(f.from) || inOutage(n.starts) && !n.starts.Before(f.from) && !n.starts.After(f.to)
	}
	fired = slices.DeleteFunc(fired, func(f span) bool {
		pending := f.from.Add(-interval) // the rule's "for" is one interval
		optional := inOutage(f.from) || !pending.After(am.started)
		return optional && time.Since(f.to) > 2*interval && !slices.ContainsFunc(list, func(n *notified) bool {
			return is(n, f)
		})
	})
	var errs []error
	delay, resends := time.Duration(0), 0
	for i, n := range list {
		resends += n.resends
		if n.moved > 0 {
			errs = append(errs, fmt.Errorf("%d messages say that alert %d began at another time", n.moved, i+1))
		}
		if n.lapsed > 1 || n.lapsed > 0 && am.outage.IsZero() {
			errs = append(errs, fmt.Errorf("alert %d was out of date %d times", i+1, n.lapsed))
		}
		if i < len(fired) && !is(n, fired[i]) {
			errs = append(errs, fmt.Errorf("a notification of an alert since %v, want %v", n.starts, fired[i].from))
		}
		delay = max(delay, n.first.Sub(n.starts))
	}
	if len(list) != len(fired) {
		errs = append(errs, fmt.Errorf("%d notifications of %d alerts", len(list), len(fired)))
	}
	summary = fmt.Sprintf("%d alerts fired, %d notifications, repeated %d times, the latest one after %v",
		len(fired), len(list), resends, delay.Round(time.Millisecond))
	return len(fired), summary, errors.Join(errs...)
}
