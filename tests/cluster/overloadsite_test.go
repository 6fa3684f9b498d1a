package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

const (
	// pageMax is the length of a long incident, and the time in which its page must arrive.
	pageMax       = 3 * time.Minute
	shortIncident = time.Minute
	// deliveryMax is how late a sample may be for recorded totals to include it.
	deliveryMax = time.Minute
)

var soakReceivers = []string{"webhook", "router"}

// soakSite is what the cluster of a soak monitors and notifies. It keeps the ledger of what has really happened.
type soakSite struct {
	mu struct {
		sync.Mutex
		incidents []incident
		received  map[pageKey][]time.Time
		lateSent  map[groupSecond]bool // the samples that were acknowledged after more than deliveryMax
	}
}

// incident is a time in which a series of its own is 1.
type incident struct {
	group      int
	isPushed   bool
	start, end time.Time
}

type pageKey struct {
	receiver, status string
	incident         int
}

type groupSecond struct {
	group  int
	second int64
}

func (i incident) String() string {
	return fmt.Sprintf("g%d %s (pushed: %t)", i.group, timesOfDay(i.start, i.end), i.isPushed)
}

func (i incident) valueAt(at time.Time) int {
	if at.Before(i.start) || !at.Before(i.end) {
		return 0
	}
	return 1
}

// ordersAt returns the number of a group's orders in a second.
func ordersAt(group int, second int64) int64 { return 1 + (second+int64(group))%7 }

// planIncidents gives each group two long incidents and a short one, of a pushed series and of a scraped one.
func (s *soakSite) planIncidents(random *rand.Rand, from, until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.received, s.mu.lateSent = map[pageKey][]time.Time{}, map[groupSecond]bool{}
	for group := range soakGroups {
		for _, length := range []time.Duration{pageMax, pageMax, shortIncident} {
			for _, isPushed := range []bool{true, false} {
				offset := time.Duration(random.Float64() * float64(max(until.Sub(from)-length, 0)))
				start := from.Add(offset).Truncate(time.Second)
				s.mu.incidents = append(s.mu.incidents, incident{group, isPushed, start, start.Add(length)})
			}
		}
	}
}

// expose implements the target.
func (s *soakSite) expose(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	s.mu.Lock()
	incidents := s.mu.incidents
	s.mu.Unlock()
	for id, i := range incidents {
		if !i.isPushed {
			_, _ = fmt.Fprintf(w, "scraped_broken{group=\"%d\",incident=\"%d\"} %d\n",
				i.group, id, i.valueAt(time.Now()))
		}
	}
}

// push is the sender of a group, until ctx ends. After a failure it tries the next node, with all that it has buffered.
func (s *soakSite) push(ctx context.Context, f *fleet.Fleet, group int) {
	const timeout = 10 * time.Second
	unsent, pause := time.Now().Unix(), soakFlush*time.Duration(group)/time.Duration(soakGroups)
	for turn := group; fleet.Pause(ctx, pause) == nil; {
		now, client := time.Now().Unix(), f.Nodes[turn%len(f.Nodes)].Client.WithTimeout(timeout)
		response, err := client.Do(ctx, http.MethodPost, "/write?precision=s", s.lines(group, unsent, now),
			"Content-Type", "text/plain")
		if err != nil || response.Status != http.StatusNoContent {
			turn, pause = turn+1, time.Second
			continue
		}
		s.mu.Lock()
		for ; unsent <= now; unsent++ {
			if time.Since(time.Unix(unsent, 0)) > deliveryMax {
				s.mu.lateSent[groupSecond{group, unsent}] = true
			}
		}
		s.mu.Unlock()
		pause = soakFlush
	}
}

// lines returns the pushed samples of a group from one second to another.
func (s *soakSite) lines(group int, first, last int64) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var lines strings.Builder
	for second := first; second <= last; second++ {
		fmt.Fprintf(&lines, "orders,group=%d value=%d %d\n", group, ordersAt(group, second), second)
		for id, i := range s.mu.incidents {
			if i.isPushed && i.group == group {
				fmt.Fprintf(&lines, "pushed_broken,group=%d,incident=%d value=%d %d\n",
					group, id, i.valueAt(time.Unix(second, 0)), second)
			}
		}
	}
	return lines.String()
}

// receive implements the receivers.
func (s *soakSite) receive(w http.ResponseWriter, r *http.Request) {
	var message struct {
		Alerts []struct {
			Status string
			Labels struct {
				Incident *int `json:",string"` // nil in the page of last resort
			}
		}
	}
	if json.NewDecoder(r.Body).Decode(&message) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range message.Alerts {
		if a.Labels.Incident != nil {
			key := pageKey{r.PathValue("receiver"), a.Status, *a.Labels.Incident}
			s.mu.received[key] = append(s.mu.received[key], time.Now())
		}
	}
}

// pageTally compares what a receiver has got with the ledger.
type pageTally struct {
	long, missed, late int
	short, missedShort int
	slowest            time.Duration
	repeated           int
	premature          int // paged before the incident began, or resolved before it ended
	unresolved         int
	examples           findings
}

func (p pageTally) String() string {
	return fmt.Sprintf("of %d long incidents %d missed and %d late; of %d short ones %d missed; slowest page %v; "+
		"%d repeated, %d premature, %d unresolved%s", p.long, p.missed, p.late, p.short, p.missedShort,
		p.slowest.Round(time.Second), p.repeated, p.premature, p.unresolved, p.examples)
}

func (s *soakSite) tallyPages(receiver string) (sum pageTally) {
	sum.examples = findings{}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, i := range s.mu.incidents {
		firing := s.mu.received[pageKey{receiver, "firing", id}]
		resolved := s.mu.received[pageKey{receiver, "resolved", id}]
		note := func(counter *int, finding string) {
			*counter++
			sum.examples[finding] = append(sum.examples[finding], fmt.Sprintf("%v: firing %s, resolved %s",
				i, timesOfDay(firing...), timesOfDay(resolved...)))
		}
		isLong := i.end.Sub(i.start) >= pageMax
		if isLong {
			sum.long++
		} else {
			sum.short++
		}
		switch {
		case len(firing) == 0 && isLong:
			note(&sum.missed, "missed")
			continue
		case len(firing) == 0:
			note(&sum.missedShort, "missed short")
			continue
		}
		delay := firing[0].Sub(i.start)
		sum.slowest = max(sum.slowest, delay)
		if isLong && delay > pageMax {
			note(&sum.late, "late")
		}
		for range firing[1:] {
			note(&sum.repeated, "repeated")
		}
		if delay < 0 || (len(resolved) > 0 && resolved[0].Before(i.end)) {
			note(&sum.premature, "premature")
		}
		if len(resolved) == 0 || resolved[len(resolved)-1].Before(firing[len(firing)-1]) {
			note(&sum.unresolved, "unresolved")
		}
	}
	return sum
}

// isResolved reports whether the receivers have got a resolution for each page.
func (s *soakSite) isResolved() bool {
	for _, receiver := range soakReceivers {
		if s.tallyPages(receiver).unresolved > 0 {
			return false
		}
	}
	return true
}

// resultTally compares the recorded totals with the ledger.
type resultTally struct {
	due, missing, wrong int
	excused             int // of the wrong ones: a sample was more than deliveryMax late
	examples            findings
}

func (r resultTally) String() string {
	return fmt.Sprintf("of %d, %d missing and %d wrong, of which %d lack a sample that was over %v late%s",
		r.due, r.missing, r.wrong, r.excused, deliveryMax, r.examples)
}

// tallyResults counts the results after one time and up to another, which must be whole intervals apart.
func (s *soakSite) tallyResults(ctx context.Context, n *fleet.Node, from, until time.Time) (sum resultTally, _ error) {
	recorded, err := lastHour(ctx, n, `{__name__=~"orders:g.*"}`)
	if err != nil {
		return sum, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	sum.due = soakGroups * int(until.Sub(from)/soakInterval)
	sum.missing = sum.due
	sum.examples = findings{}
	for _, series := range recorded {
		var group int
		if _, err := fmt.Sscanf(series.Metric["__name__"], "orders:g%d", &group); err != nil {
			return sum, err
		}
		for i := range series.Values {
			at, got := series.at(i)
			if at <= float64(from.Unix()) || at > float64(until.Unix()) {
				continue
			}
			sum.missing--
			want, isExcused := int64(0), false
			for age := range int64(soakInterval.Seconds()) {
				want += ordersAt(group, int64(at)-age)
				isExcused = isExcused || s.mu.lateSent[groupSecond{group, int64(at) - age}]
			}
			if got == float64(want) {
				continue
			}
			sum.wrong++
			if isExcused && got < float64(want) {
				sum.excused++
				continue
			}
			sum.examples["wrong"] = append(sum.examples["wrong"],
				fmt.Sprintf("g%d has %v at %s, want %d", group, got, timesOfDay(time.Unix(int64(at), 0)), want))
		}
	}
	return sum, nil
}

func timesOfDay(times ...time.Time) (texts []string) {
	for _, at := range times {
		texts = append(texts, at.Format(time.TimeOnly))
	}
	return texts
}

// findings has the cases of each kind of error.
type findings map[string][]string

// String returns the first cases of each kind, each after a line break.
func (f findings) String() string {
	const shownMax = 8
	var text strings.Builder
	for _, kind := range slices.Sorted(maps.Keys(f)) {
		for _, example := range f[kind][:min(len(f[kind]), shownMax)] {
			fmt.Fprintf(&text, "\n%s: %s", kind, example)
		}
	}
	return text.String()
}
