package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// lateSenderGroups differ only in their names, so that several nodes own one.
var lateSenderGroups = []string{"a", "b", "c"}

const lateSenderGroup = `- name: %s
  interval: 5s
  labels: {group: %[1]s}
  rules:
  - {record: "hosts:%[1]s", expr: 'count(present_over_time(heat{host!="dead"}[30s]))'}
  - {alert: Silent, expr: "present_over_time(heat[1d]) unless present_over_time(heat[30s])"}
  - {alert: Inhibited, expr: "present_over_time(heat[1d]) unless present_over_time(heat[40s])"}
  - {alert: Hot, expr: 'heat{host="prompt"} > 50'}
  - {alert: Average, expr: "avg(heat) > 50"}
`

// TestLateSendersLoseNoPage has a host that dies in an outage. Two others have a peak after it, and one of them returns
// only when that is over. A node fails while the groups wait.
func TestLateSendersLoseNoPage(t *testing.T) {
	if *releaseFlag == "" {
		t.Skip("takes minutes, and needs the last release: .ci/long operations runs it")
	}
	f := func(name string, killed int, isMixed bool) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newLateSenders(t, isMixed)
			down := s.Nodes[len(s.Nodes)-killed:]
			s.push(20*time.Second, 0, "prompt", "late", "dead")
			for _, n := range down {
				n.Kill()
			}
			wait(t, 45*time.Second)
			for _, n := range down {
				must(t, n.Launch(t.Context()))
			}
			for _, n := range down {
				must(t, n.AwaitReady(t.Context()))
			}
			back := time.Now()
			s.push(30*time.Second, 100, "prompt")
			s.push(20*time.Second, 0, "prompt")
			s.Node("w2").Kill()
			// A slow failover starts the two minutes again.
			s.push(3*time.Minute, 0, "prompt", "late")
			s.check(back)
		})
	}
	t.Parallel()
	f("lost quorum", 2, false)
	f("reboot", 3, false)
	f("reboot beside the last release", 3, true)
}

// lateSenders is a cluster with a router, its receiver, and hosts that buffer a sample for each second.
type lateSenders struct {
	*fleet.Fleet
	t     *testing.T
	first int64            // the second of the first sample
	heat  map[int64]int    // by second
	sent  map[string]int64 // by host: the last second that is stored
	mu    struct {
		sync.Mutex
		pages map[string]map[time.Time]time.Time // when a firing first arrived, by its alert and its start
	}
}

func newLateSenders(t *testing.T, isMixed bool) *lateSenders {
	t.Helper()
	s := &lateSenders{t: t, first: time.Now().Unix() - 300, heat: map[int64]int{}, sent: map[string]int64{}}
	s.mu.pages = map[string]map[time.Time]time.Time{}
	receiver := httptest.NewServer(s)
	t.Cleanup(receiver.Close)
	config := filepath.Join(t.TempDir(), "alertmanager.yml")
	must(t, os.WriteFile(config, fmt.Appendf(nil, `route: {receiver: r, group_by: ["..."], group_wait: 5s}
receivers: [{name: r, webhook_configs: [{url: %q}]}]
inhibit_rules: [{source_matchers: [alertname=Silent], target_matchers: [alertname=Inhibited], equal: [host, group]}]
`, receiver.URL), 0o600))
	s.Fleet = prepare(t, 2, "ALERTMANAGER_CONFIG="+config)
	if isMixed {
		s.Node("w1").Binary = *releaseFlag
	}
	must(t, s.Start(t.Context()))
	awaitWhole(t, s.Fleet)
	var rules strings.Builder
	for _, g := range lateSenderGroups {
		fmt.Fprintf(&rules, lateSenderGroup, g)
	}
	s.push(time.Second, 0, "prompt", "late", "dead")
	if !s.send(http.MethodPut, "/rules/hosts", "groups:\n"+rules.String(), "application/yaml") {
		t.Fatal("the rules were rejected")
	}
	return s
}

func (s *lateSenders) send(method, path, body, contentType string) bool {
	response, err := s.Nodes[0].Client.Do(s.t.Context(), method, path, body, "Content-Type", contentType)
	return err == nil && response.Status < http.StatusMultipleChoices
}

// push gives all hosts a heat for a while, in which the named ones send their buffers.
func (s *lateSenders) push(length time.Duration, heat int, hosts ...string) {
	for i := range int64(length.Seconds()) {
		s.heat[time.Now().Unix()+i] = heat
	}
	for end := time.Now().Add(length); time.Now().Before(end); wait(s.t, time.Second) {
		for _, host := range hosts {
			var lines strings.Builder
			now := time.Now().Unix()
			for at := max(s.sent[host], s.first); at <= now; at++ {
				fmt.Fprintf(&lines, "heat,host=%s value=%d %d\n", host, s.heat[at], at)
			}
			if s.send(http.MethodPost, "/write?precision=s", lines.String(), "text/plain") {
				s.sent[host] = now
			}
		}
	}
}

func (s *lateSenders) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var message struct {
		Alerts []struct {
			Status   string
			Labels   map[string]string
			StartsAt time.Time
		}
	}
	if json.NewDecoder(r.Body).Decode(&message) != nil {
		return // Its node was killed.
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range message.Alerts {
		if a.Status != "firing" || a.Labels["group"] == "" {
			continue
		}
		name := strings.TrimSpace(a.Labels["group"] + " " + a.Labels["alertname"] + " " + a.Labels["host"])
		if s.mu.pages[name] == nil {
			s.mu.pages[name] = map[time.Time]time.Time{}
		}
		if s.mu.pages[name][a.StartsAt].IsZero() {
			s.mu.pages[name][a.StartsAt] = time.Now()
		}
	}
}

func (s *lateSenders) check(back time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range lateSenderGroups {
		for _, alert := range []string{"Silent dead", "Hot prompt", "Average"} {
			name := g + " " + alert
			for _, at := range s.mu.pages[name] {
				s.t.Logf("%s paged %v after the outage", name, at.Sub(back).Round(time.Second))
			}
			if n := len(s.mu.pages[name]); n != 1 {
				s.t.Errorf("%s paged %d times, want once", name, n)
			}
			delete(s.mu.pages, name)
		}
		must(s.t, s.checkRecorded(s.t.Context(), g))
	}
	if len(s.mu.pages) > 0 {
		s.t.Errorf("false pages: %v", s.mu.pages)
	}
}

func (s *lateSenders) checkRecorded(ctx context.Context, group string) error {
	series, err := lastHour(ctx, s.Nodes[0], "hosts:"+group)
	if err != nil {
		return err
	}
	if len(series) != 1 {
		return fmt.Errorf("group %s has recorded %v", group, series)
	}
	first, _ := series[0].at(0)
	for i := range series[0].Values {
		if at, hosts := series[0].at(i); hosts != 2 || at != first+5*float64(i) {
			return fmt.Errorf("group %s has recorded %v, want 2 hosts every 5 seconds", group, series[0].Values)
		}
	}
	return nil
}
