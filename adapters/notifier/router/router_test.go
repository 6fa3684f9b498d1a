package router_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/notifier/router"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// hookConfig flushes often. Like every configuration here it names only the test's own server.
const hookConfig = `
route: {receiver: hook, group_by: [alertname], group_wait: 0s, group_interval: 10ms, repeat_interval: 1h}
inhibit_rules: [{source_matchers: [alertname=Down], target_matchers: [alertname=Slow]}]
receivers: [{name: hook, webhook_configs: [{url: 'SERVER/s3cret'}]}]
`

// rig is a router with a receiver, and the term of a node whose log is a map.
type rig struct {
	*router.Router
	t        *testing.T
	path     string
	messages chan string
	respond  atomic.Pointer[http.HandlerFunc]
	flushes  atomic.Int64
	deposed  atomic.Bool
	skew     atomic.Int64 // of the cluster's time
	log      sync.Map
	onSync   atomic.Pointer[func()]                // is called once
	cutOff   atomic.Bool                           // it could not record a delivery
	stale    sync.Map                              // by alertname
	result   atomic.Pointer[notification.Response] // of the last attempt
	groupKey atomic.Pointer[string]                // of the last message
}

func newRig(t *testing.T, config string) *rig {
	t.Helper()
	r := &rig{t: t, path: filepath.Join(t.TempDir(), "alertmanager.yml"), messages: make(chan string, 100)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		var body struct {
			GroupKey string
			Alerts   []struct {
				Status string
				Labels map[string]string
			}
		}
		if err := json.NewDecoder(request.Body).Decode(&body); err != nil {
			t.Error(err)
		}
		r.groupKey.Store(&body.GroupKey)
		counts := map[string]int{}
		for _, a := range body.Alerts {
			counts[a.Status+" "+a.Labels["alertname"]]++
		}
		r.messages <- strings.TrimPrefix(fmt.Sprint(counts), "map")
		if respond := r.respond.Load(); respond != nil {
			(*respond)(w, request)
		}
	}))
	t.Cleanup(server.Close)
	r.Router = &router.Router{Source: &router.Source{}, Silencer: r, Clock: r, Logger: slog.New(slog.DiscardHandler)}
	r.Metrics = router.NewMetrics()
	if err := r.load(strings.ReplaceAll(config, "SERVER", server.URL)); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *rig) load(config string) error {
	if err := os.WriteFile(r.path, []byte(config), 0o600); err != nil {
		r.t.Fatal(err)
	}
	return r.Source.Load(r.path, "digest", "http://node", r.Logger)
}

func (r *rig) Now() time.Time                     { return time.Now().Add(time.Duration(r.skew.Load())) }
func (r *rig) Monotonic() time.Duration           { return 0 }
func (r *rig) Mute(labels map[string]string) bool { return labels["alertname"] == "Silenced" }
func (r *rig) IsOwner() bool                      { return !r.deposed.Load() }

func (*rig) IsExiting() bool            { return false }
func (*rig) BeginAttempt(string) func() { return func() {} }

func (r *rig) Sync(context.Context) ([]routing.Source, error) {
	r.flushes.Add(1)
	if do := r.onSync.Swap(nil); do != nil {
		(*do)()
	}
	return nil, nil
}

func (r *rig) Record(_ context.Context, key string, entry routing.LogEntry) { r.log.Store(key, entry) }

func (r *rig) LastSent(_ context.Context, key string) (routing.LogEntry, error) {
	stored, _ := r.log.Load(key)
	entry, _ := stored.(routing.LogEntry)
	return entry, nil
}

func (r *rig) Confirm(ctx context.Context, key string) (routing.LogEntry, error) {
	if r.cutOff.Load() {
		return routing.LogEntry{}, errors.New("no leader")
	}
	return r.LastSent(ctx, key)
}

func (r *rig) GroupKeyPrefix() string                 { return "prefix:" }
func (r *rig) Attempted(result notification.Response) { r.result.Store(&result) }

func (r *rig) IsStale(a *routing.Alert) bool {
	_, stale := r.stale.Load(a.Labels["alertname"])
	return stale
}

func (r *rig) start(alerts ...routing.Alert) outbound.Dispatcher {
	d := r.Start(r, alerts)
	r.t.Cleanup(d.Stop)
	return d
}

func (r *rig) await(what string, done func() bool) {
	r.t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			r.t.Fatalf("waited in vain for %s", what)
		}
	}
}

func (r *rig) expect(want string) {
	r.t.Helper()
	r.await(want, func() bool { return len(r.messages) > 0 })
	if got := <-r.messages; got != want {
		r.t.Errorf("got the message %s, want %s", got, want)
	}
}

// expectNothing waits for ten flushes.
func (r *rig) expectNothing() {
	r.t.Helper()
	enough := r.flushes.Load() + 10
	r.await("flushes", func() bool { return r.flushes.Load() >= enough })
	if len(r.messages) > 0 {
		r.t.Errorf("got the message %s, want none", <-r.messages)
	}
}

func firing(name string, count int) (alerts []routing.Alert) {
	for i := range count {
		labels := map[string]string{"alertname": name, "host": strconv.Itoa(i)}
		alerts = append(alerts, routing.Alert{Labels: labels, StartsAt: time.Unix(1e9, 0)})
	}
	return alerts
}

func resolve(alerts ...routing.Alert) []routing.Alert {
	alerts = slices.Clone(alerts)
	for i := range alerts {
		alerts[i].ResolvedAt = time.Now().Add(time.Hour) // the local clock is behind
	}
	return alerts
}

func TestPutIsAtomic(t *testing.T) {
	r := newRig(t, hookConfig)
	d := r.start()
	down := firing("Down", 1000)
	d.Put(slices.Concat(firing("Slow", 1000), firing("Silenced", 1), down))
	r.expect("[firing Down:1000]")
	r.expectNothing()
	d.Put(slices.Concat(resolve(down...), resolve(firing("Slow", 1000)...)))
	r.expect("[resolved Down:1000]")
	r.expectNothing()
}

func TestNextDispatcherRepeatsNothing(t *testing.T) {
	r, down := newRig(t, hookConfig), firing("Down", 3)
	d := r.start(down[:2]...)
	r.expect("[firing Down:2]")
	d.Put(resolve(down[0]))
	r.expect("[firing Down:1 resolved Down:1]")
	r.expectNothing()
	d.Put(down[2:])
	r.expect("[firing Down:2]")
	d.Stop()
	d = r.start(append(resolve(down[0]), down[1:]...)...)
	r.expectNothing()
	r.skew.Store(int64(2 * time.Hour))
	r.expect("[firing Down:2]") // repeat_interval, by the cluster's time
	d.Stop()
	r.start(resolve(down...)...)
	r.expect("[resolved Down:2]")
}

func TestEndThatArrivesDuringAFlushIsSentOnce(t *testing.T) {
	r, down := newRig(t, hookConfig), firing("Down", 2)
	d := r.start(down...)
	r.expect("[firing Down:2]")
	r.onSync.Store(new(func() {
		d.Put(resolve(down[0]))
		r.onSync.Store(new(func() { d.Put(resolve(down[1])) }))
	}))
	r.expect("[firing Down:1 resolved Down:1]")
	r.expect("[resolved Down:1]")
}

func TestOnlyTheOwnerSends(t *testing.T) {
	r := newRig(t, hookConfig)
	r.deposed.Store(true)
	r.start(slices.Concat(firing("Down", 1), firing("Silenced", 1))...) // the second group keeps flushing
	r.expectNothing()
	r.deposed.Store(false)
	r.expect("[firing Down:1]")
}

func TestStopRecordsADeliveryInProgress(t *testing.T) {
	r, release := newRig(t, hookConfig), make(chan struct{})
	r.respond.Store(new(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-release })))
	d := r.start(firing("Down", 1)...)
	r.expect("[firing Down:1]")
	time.AfterFunc(50*time.Millisecond, func() { close(release) })
	d.Stop()
	r.start(firing("Down", 1)...)
	r.expectNothing()
}

func TestFailureIsShownWithoutItsURL(t *testing.T) {
	r := newRig(t, hookConfig)
	r.respond.Store(new(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		http.Error(w, "no such hook: http://"+request.Host+request.URL.Path, http.StatusServiceUnavailable)
	})))
	d := r.start(firing("Down", 1)...)
	r.await("a failure", func() bool { return len(d.Failures()) == 1 })
	if text := d.Failures()[0].Err.Error(); !strings.Contains(text, `webhook[0] of the receiver "hook"`) ||
		strings.Contains(text, "s3cret") {
		t.Errorf("the failure is %q, want the integration without its secret", text)
	}
	r.respond.Store(nil)
	r.await("the retry", func() bool { return len(d.Failures()) == 0 })
}

func TestMailServerThatHangs(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0") // connections wait in its backlog
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	r := newRig(t, fmt.Sprintf(`{route: {receiver: mail},
  receivers: [{name: mail, email_configs: [{to: a@example.org, from: b@example.org, smarthost: '%s'}]}]}`,
		listener.Addr()))
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if responses := r.Try(ctx, firing("Down", 1)[0]); len(responses) != 1 || responses[0].Err == nil {
		t.Errorf("got %v, want one failure", responses)
	}
}

func TestConfigShowsNoSecret(t *testing.T) {
	r := newRig(t, `
global: {resolve_timeout: 7m, smtp_auth_username: s3cret}
route: {receiver: pager}
receivers:
- name: pager
  pagerduty_configs: [{url: 'SERVER/s3cret', routing_key: s3cret, details: {key: s3cret}}]`)
	before := r.Config()
	if text := fmt.Sprint(before); strings.Contains(text, "s3cret") || !strings.Contains(text, "pager") ||
		before.ResolveTimeout != 7*time.Minute {
		t.Errorf("the configuration is shown as %s", text)
	}
	for _, invalid := range []string{
		"", "route: {receiver: nobody}", "{route: {receiver: a}, receivers: [{name: a, slack_configs: [null]}]}",
		"{route: {receiver: a}, receivers: [{name: a, slack_configs: [{api_url: 'http://127.0.0.1:port/s3cret'}]}]}",
	} {
		if err := r.load(invalid); err == nil || strings.Contains(err.Error(), "s3cret") ||
			r.Config().Generation != before.Generation {
			t.Errorf("%q: %v, want an error without secrets that changes nothing", invalid, err)
		}
	}
}

func TestGroup(t *testing.T) {
	r := newRig(t, `
route: {receiver: a, group_by: ['host.name'], routes: [{matchers: ['"host.name"=x'], mute_time_intervals: [always]}]}
time_intervals: [{name: always, time_intervals: [{}]}]
inhibit_rules: [{source_matchers: [alertname=Down], target_matchers: [alertname=Slow]}]
receivers: [{name: a}]`)
	slow := routing.Alert{Labels: map[string]string{"alertname": "Slow", "host.name": "x"}}
	groups, err := r.Group(t.Context(), append(firing("Down", 1), slow))
	if err != nil || len(groups) != 2 {
		t.Fatalf("got %+v, %v; want two groups", groups, err)
	}
	down, muted := groups[0].Alerts[0], groups[1]
	if len(down.InhibitedBy) != 0 || !slices.Equal(muted.Alerts[0].InhibitedBy, []string{down.Fingerprint}) ||
		!slices.Equal(muted.MutedBy, []string{"always"}) || muted.Labels["host.name"] != "x" {
		t.Errorf("got %+v, want Slow muted, and inhibited by Down", groups)
	}
}

func TestFailureBelongsToItsGroup(t *testing.T) {
	r, down := newRig(t, strings.Replace(hookConfig, "group_interval: 10ms", "group_interval: 200ms", 1)),
		firing("Down", 1)
	r.respond.Store(new(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if request.ContentLength > 10_000 {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		}
	})))
	down[0].Annotations = map[string]string{"text": strings.Repeat("x", 10_000)}
	d := r.start(down...)
	r.await("a failure", func() bool { return len(d.Failures()) == 1 })
	d.Put(firing("Other", 1))
	r.await("the other group's delivery", func() (recorded bool) {
		r.log.Range(func(_, _ any) bool { recorded = true; return false })
		return recorded
	})
	if got := d.Failures(); len(got) != 1 {
		t.Errorf("the failures are %v after another group's success, want one", got)
	}
	d.Put(resolve(down...))
	r.await("the end of the failure", func() bool { return len(d.Failures()) == 0 })
}

func TestInheritedEndIsNotRepeated(t *testing.T) {
	r := newRig(t, hookConfig)
	down := firing("Down", 2)
	d := r.start(down[0])
	r.expect("[firing Down:1]")
	down[1].Inherited = true
	d.Put(resolve(down[1]))
	r.expectNothing()
}

func TestDueRepeatIsSentOnce(t *testing.T) {
	r, down := newRig(t, hookConfig), firing("Down", 1)
	d := r.start(down...)
	r.expect("[firing Down:1]")
	d.Stop()
	for key, stored := range r.log.Range {
		entry, _ := stored.(routing.LogEntry)
		entry.RepeatDue = true
		r.log.Store(key, entry)
	}
	r.start(down...)
	r.expect("[firing Down:1]")
	r.expectNothing()
}
