package cluster

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"
)

// rateQuery returns the request for the rates of a metric from one time until just before another.
func rateQuery(metric string, over stretch, params ...string) truthQuery {
	return truthQuery{from: over.start, to: over.end, params: append([]string{
		"metric", metric, "agg", "rate", "from", over.start.Format(time.RFC3339),
		"to", over.end.Add(-time.Microsecond).Format(time.RFC3339Nano),
	}, params...)}
}

// compareGaps reads the hours in which outages begin, last and end. Each must have the true rate, and the same one
// alone, beside other groups and in a longer range.
func (w *truth) compareGaps(place string) {
	w.t.Helper()
	hourly := func(over stretch, app string) []truthCell {
		return w.read(rateQuery("requests_total", over, "window", "1h", "group_by", "app", "tag.app", app))
	}
	all, hours := hourly(stretch{signalsBegin, signalsEnd}, ""), 0
	for _, s := range w.counters {
		for _, o := range s.outages {
			for _, at := range []time.Time{o.start, o.start.Add(o.end.Sub(o.start) / 2), o.end} {
				hour := stretch{at.Truncate(time.Hour), at.Truncate(time.Hour).Add(time.Hour)}
				if !hour.start.After(signalsBegin) || !hour.end.Before(signalsEnd) {
					continue
				}
				rateIn := func(cells []truthCell) float64 {
					return *cells[slices.IndexFunc(cells, func(c truthCell) bool {
						return c.app == s.app && c.start.Equal(hour.start)
					})].values["rate"]
				}
				alone, beside, longer := rateIn(hourly(hour, s.app)), rateIn(hourly(hour, "")), rateIn(all)
				want, tolerance := w.speedIn(truthCell{app: s.app, start: hour.start, end: hour.end})
				if max(alone, beside, longer)-min(alone, beside, longer) > 1e-12*want ||
					math.Abs(alone-want) > tolerance {
					w.t.Errorf("%s: %q from %v has the rate %v alone, %v beside others and %v in a longer range, "+
						"want %v ± %v", place, s.app, hour.start, alone, beside, longer, want, tolerance)
				}
				hours++
			}
		}
	}
	w.t.Logf("%s: compared %d hours with a gap across an end", place, hours)
}

// compareLateSenders reads the last minutes of hosts whose newest samples have not arrived yet.
func (w *truth) compareLateSenders() {
	w.t.Helper()
	const hosts, speed, interval = 12, 5, 10
	// All hosts are alive for another 25 seconds, which the requests need only a small part of.
	for _, senders := range []struct {
		name         string
		delay, batch int // in seconds
	}{{"delayed", 20, interval}, {"batched", 0, 60}} {
		now := w.now().UTC().Truncate(time.Second)
		var lines []string
		for host := range hosts {
			for age := senders.delay + w.IntN(senders.batch); age < 600; age += interval {
				lines = append(lines, fmt.Sprintf("%s,host=%d value=%d %d", senders.name, host, speed*(600-age),
					now.Unix()-int64(age)))
			}
		}
		w.send(http.MethodPost, "/write?precision=s", strings.Join(lines, "\n"))
		cells := slices.Concat(
			w.read(rateQuery(senders.name, stretch{now.Add(-5 * time.Minute), now}, "window", "10s", "fill", "0")),
			w.read(rateQuery(senders.name, stretch{now.Add(-45 * time.Second), now})))
		for _, c := range cells {
			if got := *c.values["rate"]; math.Abs(got-hosts*speed) > 1e-9 {
				w.t.Errorf("%s hosts have the rate %v from %v ago, want %d", senders.name, got, now.Sub(c.start),
					hosts*speed)
			}
		}
	}
}
