// Package senders simulates when the samples of a fleet of agents are taken, and when they arrive. It has no clock and
// does no I/O: a test gives the samples their values, and stores them as they arrive.
package senders

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// Kind is the timing of a kind of sender.
type Kind struct {
	Name     string
	Interval time.Duration // between two samples
	Aligned  bool          // samples are taken at multiples of Interval, whenever the sender started
	Flush    time.Duration // between two requests, which have all samples taken so far
	Latency  time.Duration // of a request
	Drops    bool          // the samples of a failed request are lost
}

// The kinds of senders.
var (
	// Telegraf has the defaults of interval, round_interval and flush_interval.
	Telegraf = Kind{Name: "telegraf", Interval: 10 * time.Second, Aligned: true, Flush: 10 * time.Second}
	// MinuteFlush is a Telegraf with flush_interval = "60s".
	MinuteFlush = Kind{Name: "minute", Interval: 10 * time.Second, Aligned: true, Flush: time.Minute}
	// RemoteWrite is a Prometheus with the scrape_interval of its example file. A sample waits for all of the default
	// batch_send_deadline.
	RemoteWrite = Kind{Name: "remote", Interval: 15 * time.Second, Flush: 5 * time.Second, Latency: 5 * time.Second}
	// OpenTelemetry is an SDK with the default export interval, behind a Collector that queues its requests.
	OpenTelemetry = Kind{Name: "otel", Interval: time.Minute, Flush: time.Minute, Latency: 200 * time.Millisecond}
	// SlowScrape is a target that responds just within the default scrape_timeout.
	SlowScrape = Kind{
		Name: "scrape", Interval: 15 * time.Second, Flush: 15 * time.Second, Latency: 9 * time.Second, Drops: true,
	}
)

// Kinds has every kind of sender.
var Kinds = []Kind{Telegraf, MinuteFlush, RemoteWrite, OpenTelemetry, SlowScrape}

// Host is one sender.
type Host struct {
	Name   string // such as "telegraf-3"
	Kind   Kind
	Joins  time.Time
	Leaves time.Time // zero if it stays; what it has not sent by then is lost
	// Backoff is how long after an outage it still sends nothing.
	Backoff time.Duration
}

// Outage is a time in which requests fail. It excludes Until.
type Outage struct{ From, Until time.Time }

// Fleet is a set of senders. A test may change its fields before it calls Samples.
type Fleet struct {
	Hosts   []*Host
	Outages []Outage
}

// backoffMax lets every kind return within two minutes, including the wait for its next flush.
const backoffMax = 45 * time.Second

// New returns a fleet with n hosts of each kind. They join at different moments of the minute after start.
func New(seed uint64, start time.Time, n int, kinds ...Kind) *Fleet {
	random := rand.New(rand.NewPCG(seed, 0))
	within := func(d time.Duration) time.Duration {
		return time.Duration(random.Int64N(int64(d))).Truncate(time.Millisecond)
	}
	f := &Fleet{}
	for _, kind := range kinds {
		for i := range n {
			f.Hosts = append(f.Hosts, &Host{
				Name: fmt.Sprintf("%s-%d", kind.Name, i), Kind: kind,
				Joins: start.Add(within(time.Minute)), Backoff: within(backoffMax),
			})
		}
	}
	return f
}

// Sample is one measurement of a host.
type Sample struct {
	Host    *Host
	At      time.Time // its timestamp
	Arrives time.Time
}

// Queue has samples in the order of their arrival.
type Queue []Sample

// Take removes and returns the samples that have arrived by now.
func (q *Queue) Take(now time.Time) []Sample {
	n := 0
	for n < len(*q) && !(*q)[n].Arrives.After(now) {
		n++
	}
	arrived := (*q)[:n:n]
	*q = (*q)[n:]
	return arrived
}

// Samples returns the samples that are sent before end.
func (f *Fleet) Samples(end time.Time) Queue {
	var all Queue
	for _, h := range f.Hosts {
		all = append(all, f.samplesOf(h, end)...)
	}
	slices.SortStableFunc(all, func(a, b Sample) int { return a.Arrives.Compare(b.Arrives) })
	return all
}

func (f *Fleet) samplesOf(h *Host, end time.Time) (samples []Sample) {
	if !h.Leaves.IsZero() && h.Leaves.Before(end) {
		end = h.Leaves
	}
	next := h.Joins
	if h.Kind.Aligned {
		next = next.Truncate(h.Kind.Interval).Add(h.Kind.Interval)
	}
	var retry time.Time // after a failed request
	for flush := h.Joins; flush.Before(end); flush = flush.Add(h.Kind.Flush) {
		arrives := flush.Add(h.Kind.Latency)
		for _, o := range f.Outages {
			if !next.After(flush) && !arrives.Before(o.From) && arrives.Before(o.Until) {
				retry = o.Until.Add(h.Backoff)
			}
		}
		fails := arrives.Before(retry)
		if fails && !h.Kind.Drops {
			continue
		}
		for ; !next.After(flush); next = next.Add(h.Kind.Interval) {
			if !fails {
				samples = append(samples, Sample{Host: h, At: next, Arrives: arrives})
			}
		}
	}
	return samples
}
