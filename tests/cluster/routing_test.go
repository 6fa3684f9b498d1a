package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

const (
	incidentHosts = 50
	// An incident begins every incidentEvery, and lasts longer than any failover.
	incidentEvery, incidentLasts = 4 * time.Second, 40 * time.Second
	faultEvery, faultLasts       = 20 * time.Second, 8 * time.Second
	// slowLasts is how long the inhibited alert of an incident fires.
	slowLasts = incidentLasts - 6*time.Second
	// recordWindow is how long before a fault a delivery may have gone unrecorded.
	recordWindow = time.Second
)

const incidentRoutes = `
route: {receiver: hook, group_by: [alertname, incident], group_wait: 5s, group_interval: 5s, repeat_interval: 4h}
inhibit_rules: [{source_matchers: [alertname=Down], target_matchers: [alertname=Slow], equal: [incident]}]
receivers: [{name: hook, webhook_configs: [{url: '%s'}]}]
`

// incidentRules returns a rule file in which each incident is 50 alerts Down from two rule groups. They inhibit the
// alert Slow of a third group, which begins at the same time and ends earlier.
//
// The rules read only the clock. Rules on pushed series take a failover of over five seconds for an outage, and prolong
// the alerts that began in it (hold.LateFiring), so that Slow would outlast Down.
func incidentRules(first time.Time, incidents int) string {
	const concurrent = int(incidentLasts / incidentEvery)
	var hosts [2][]string
	for host := range incidentHosts {
		hosts[host%2] = append(hosts[host%2], fmt.Sprintf(`label_replace(vector(1), "host", "%d", "", "")`, host))
	}
	var east, west, slow strings.Builder
	for i := range concurrent { // Rule i has the incidents i, i + concurrent, and so on.
		elapsed := fmt.Sprintf("vector(time() - %d)", first.Add(time.Duration(i)*incidentEvery).Unix())
		incident := fmt.Sprintf(`count_values("incident", floor(%s / %v) * %d + %d >= 0 < %d)`,
			elapsed, incidentLasts.Seconds(), concurrent, i, incidents)
		const down = "  - {alert: Down, expr: '(%s) * on() group_left(incident) %s'}\n"
		fmt.Fprintf(&east, down, strings.Join(hosts[0], " or "), incident)
		fmt.Fprintf(&west, down, strings.Join(hosts[1], " or "), incident)
		fmt.Fprintf(&slow, "  - {alert: Slow, expr: '%s and on() %s %% %v < %v'}\n",
			incident, elapsed, incidentLasts.Seconds(), slowLasts.Seconds())
	}
	const group = "- name: %s\n  interval: 2s\n  rules:\n%s"
	return fmt.Sprintf("groups:\n"+group+group+group, "east", &east, "west", &west, "slow", &slow)
}

// routedMessage is a request of Alertmanager's webhook integration.
type routedMessage struct {
	ExternalURL string // names the node
	GroupLabels struct{ Alertname, Incident string }
	Alerts      []struct {
		Status string
		Labels struct{ Host string }
	}
	at time.Time
}

// routedFleet is three nodes with an alertmanager.yml whose only receiver keeps its messages.
type routedFleet struct {
	*monitored
	inbox struct {
		sync.Mutex
		messages []routedMessage
		reject   bool
		blocked  string // the ExternalURL of a node whose messages are rejected
	}
}

func newRoutedFleet(t *testing.T) *routedFleet {
	t.Helper()
	f := &routedFleet{monitored: &monitored{t: t}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m := routedMessage{at: time.Now()}
		err := json.NewDecoder(r.Body).Decode(&m)
		f.inbox.Lock()
		defer f.inbox.Unlock()
		if err != nil || f.inbox.reject || m.ExternalURL == f.inbox.blocked {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		f.inbox.messages = append(f.inbox.messages, m)
	}))
	t.Cleanup(server.Close)
	path := filepath.Join(t.TempDir(), "alertmanager.yml")
	must(t, os.WriteFile(path, fmt.Appendf(nil, incidentRoutes, server.URL+"/secret-path"), 0o600))
	f.Fleet = prepare(t, 2, "ALERTMANAGER_CONFIG="+path)
	for _, n := range f.Nodes {
		n.Environment = append(n.Environment, "EXTERNAL_URL=http://"+n.Name)
	}
	must(t, f.Start(t.Context()))
	f.awaitWorkersLead()
	return f
}

func (f *routedFleet) messages() []routedMessage {
	f.inbox.Lock()
	defer f.inbox.Unlock()
	return slices.Clone(f.inbox.messages)
}

func (f *routedFleet) setRejecting(reject bool) {
	f.inbox.Lock()
	defer f.inbox.Unlock()
	f.inbox.reject = reject
}

func (f *routedFleet) sender(m routedMessage) *fleet.Node {
	return f.Node(strings.TrimPrefix(m.ExternalURL, "http://"))
}

// post sends a request until a node accepts it.
func (f *routedFleet) post(n *fleet.Node, path, body string) {
	f.t.Helper()
	must(f.t, fleet.Await(f.t.Context(), recoveryMax, func(ctx context.Context) error {
		response, err := n.Client.Do(ctx, http.MethodPost, path, body)
		if err == nil && response.Status >= http.StatusMultipleChoices {
			err = fmt.Errorf("POST %s: %v", path, response)
		}
		return err
	}))
}

func (f *routedFleet) awaitMessages(count int) (messages []routedMessage) {
	f.t.Helper()
	must(f.t, fleet.Await(f.t.Context(), healMax, func(context.Context) error {
		messages = f.messages()
		if len(messages) < count {
			return fmt.Errorf("the receiver has %d messages, want %d", len(messages), count)
		}
		return nil
	}))
	return messages
}

// injectedFault is the time in which a node could deliver but perhaps not record.
type injectedFault struct {
	node     *fleet.Node
	from, to time.Time
}

// routingTally counts the messages about incidents.
type routingTally struct {
	missing, double, inhibited int // notifications of incidents
	unresolved, doubleEnds     int // alerts, and messages that repeat their resolution
	unrecorded                 int // repeats of a message that a node delivered while it failed
}

func (f *routedFleet) tally(incidents int, faults []injectedFault) (sum routingTally) {
	complete, previous, resolved := map[string]bool{}, map[string]routedMessage{}, map[[2]string]bool{}
	for _, m := range f.messages() {
		incident := m.GroupLabels.Incident
		if m.GroupLabels.Alertname != "Down" {
			sum.inhibited++
			continue
		}
		ends, repeatsEnd := 0, false
		for _, a := range m.Alerts {
			if key := [2]string{incident, a.Labels.Host}; a.Status == "resolved" {
				ends++
				repeatsEnd = repeatsEnd || resolved[key]
				resolved[key] = true
			}
		}
		last, again := previous[incident]
		previous[incident] = m
		complete[incident] = complete[incident] || ends == 0 && len(m.Alerts) == incidentHosts
		if !again || ends > 0 && !repeatsEnd {
			continue
		}
		switch {
		case slices.ContainsFunc(faults, func(fault injectedFault) bool {
			return fault.node == f.sender(last) && last.at.After(fault.from) && last.at.Before(fault.to)
		}):
			sum.unrecorded++
		case ends == 0:
			sum.double++
		default:
			sum.doubleEnds++
		}
	}
	sum.missing, sum.unresolved = incidents, incidents*incidentHosts-len(resolved)
	for _, notified := range complete {
		if notified {
			sum.missing--
		}
	}
	return sum
}

// TestRoutingUnderFaults kills, pauses or cuts off a node every 20 seconds, mostly the router. Each incident must be
// notified once with all of its alerts, and resolved once.
func TestRoutingUnderFaults(t *testing.T) {
	t.Parallel()
	f, incidents := newRoutedFleet(t), testseed.Cases(t, 6)
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	first := time.Now().Add(10 * time.Second).Truncate(time.Second)
	f.setRules(incidentRules(first, incidents))
	f.awaitMessages(1)

	var faults []injectedFault
	end := first.Add(time.Duration(incidents)*incidentEvery + incidentLasts)
	next := time.Now().Add(time.Duration(random.Int64N(int64(incidentEvery))))
	for ; next.Before(end); next = next.Add(faultEvery) {
		wait(t, time.Until(next))
		messages := f.messages()
		victim := f.sender(messages[len(messages)-1])
		if random.IntN(3) == 0 {
			victim = f.Others(victim)[random.IntN(2)]
		}
		from := time.Now().Add(-recordWindow)
		must(t, fail(t.Context(), f.Fleet, victim, []string{"kill", "pause", "cut"}[len(faults)%3], faultLasts))
		faults = append(faults, injectedFault{victim, from, time.Now()})
	}
	_ = fleet.Await(t.Context(), time.Minute, func(context.Context) error { // the tally below says what is missing
		if sum := f.tally(incidents, faults); sum.unresolved > 0 {
			return fmt.Errorf("%d alerts are not resolved", sum.unresolved)
		}
		return nil
	})
	wait(t, 10*time.Second) // two group intervals, in which a repeat would come

	sum, failovers, messages := f.tally(incidents, faults), 0, f.messages()
	for i := 1; i < len(messages); i++ {
		if messages[i].ExternalURL != messages[i-1].ExternalURL {
			failovers++
		}
	}
	t.Logf("%d faults, %d changes of the sender, %d messages; %d notifications due: %+v",
		len(faults), failovers, len(messages), incidents, sum)
	if sum != (routingTally{unrecorded: sum.unrecorded}) {
		t.Errorf("got %+v, want nothing but unrecorded repeats", sum)
		for _, m := range messages {
			t.Logf("%s %s %v: %d alerts, the first %s", m.at.Format(time.StampMilli), m.ExternalURL, m.GroupLabels,
				len(m.Alerts), m.Alerts[0].Status)
		}
	}
}

// TestPostedAlertSurvivesFailover also checks that every node reports a failing receiver, without its secret.
func TestPostedAlertSurvivesFailover(t *testing.T) {
	t.Parallel()
	f := newRoutedFleet(t)
	const alert = `[{"labels":{"alertname":"Down","incident":"posted"},"endsAt":"%s"}]`
	f.setRejecting(true)
	f.post(f.Nodes[0], "/api/v2/alerts", fmt.Sprintf(alert, time.Now().Add(time.Hour).Format(time.RFC3339)))
	f.awaitProblem("routing_fails", "503")
	for _, n := range f.Nodes {
		health, err := n.Client.Do(t.Context(), http.MethodGet, "/health", "")
		if err != nil || strings.Contains(health.Body+n.Process.Log(), "secret-path") {
			t.Errorf("%s shows the receiver's URL in /health or its log, or: %v", n.Name, err)
		}
	}
	f.setRejecting(false)
	router := f.sender(f.awaitMessages(1)[0])
	_, err := router.Stop(t.Context()) // in order, so that the delivery is recorded
	must(t, err)

	survivor := f.Others(router)[0]
	must(t, fleet.Await(t.Context(), recoveryMax, func(ctx context.Context) error {
		var alerts []struct{ Labels struct{ Incident string } }
		if err := survivor.Client.Get(ctx, "/api/v2/alerts", &alerts); err != nil || len(alerts) != 1 {
			return fmt.Errorf("the alerts are %v, want the posted one: %w", alerts, err)
		}
		return nil
	}))
	// The next router notifies of a new alert, by which time it has flushed the old one's group.
	f.post(survivor, "/api/v2/alerts", `[{"labels":{"alertname":"Down","incident":"new"}}]`)
	f.awaitMessages(2)
	f.post(survivor, "/api/v2/alerts", fmt.Sprintf(alert, time.Now().Format(time.RFC3339Nano)))
	var got []string
	for _, m := range f.awaitMessages(3) {
		got = append(got, m.GroupLabels.Incident+" "+m.Alerts[0].Status)
	}
	if want := []string{"posted firing", "new firing", "posted resolved"}; !slices.Equal(got, want) {
		t.Errorf("the receiver got %q, want %q", got, want)
	}
}
