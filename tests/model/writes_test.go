package model

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

var hosts = []string{"a", "b", "c"}

// value draws a number that a run is unlikely to draw twice for one timestamp, where it could be taken for a retry.
func (w *world) value() float64 { return float64(1 + w.rand.IntN(1e9)) }

// draw returns up to count samples of past days.
func (p protocol) draw(w *world, count int) (samples []oracle.Sample) {
	for range count {
		date := w.daysAgo(1 + w.rand.IntN(historyDays))
		s := oracle.Sample{Host: pick(w, hosts...), At: w.timeIn(date, p.unit), Value: w.value()}
		if p.kind == oracle.Events && w.oneIn(2) {
			s.ID = w.eventID()
		}
		collides := func(o oracle.Sample) bool { return o.Host == s.Host && o.At.Equal(s.At) }
		if p.kind == oracle.Events || p.kind == oracle.Deltas || !slices.ContainsFunc(samples, collides) {
			samples = append(samples, s)
		}
	}
	return samples
}

// open returns the samples that must be accepted.
func (w *world) open(kind oracle.Kind, samples []oracle.Sample) []oracle.Sample {
	return slices.DeleteFunc(slices.Clone(samples), func(s oracle.Sample) bool { return !w.isOpen(kind, s.At) })
}

// request returns a write that can be repeated.
func (p protocol) request(w *world, samples []oracle.Sample) request {
	header := []string{"Content-Type", p.contentType}
	if p.path == events.path {
		header = append(header, "Idempotency-Key", w.unique("key"))
	}
	if p.contentType == protobufType {
		header = append(header, "Content-Encoding", "snappy")
	}
	return func(ctx context.Context, c *node.Client) error {
		body, err := send(ctx, c, http.MethodPost, p.path, p.encode(p.kind, samples), header...)
		if err == nil && strings.Contains(body, "rejectedDataPoints") && !strings.Contains(body, `Points":"0"`) {
			err = fmt.Errorf("POST %s: %s", p.path, body)
		}
		if err == nil && p.path == events.path {
			_, err = parseBatch(body, samples, len(identified(samples)) > 0)
		}
		return err
	}
}

// write stores samples, and sometimes sends them again as a client does that has missed the response.
func (p protocol) write(w *world, samples []oracle.Sample) error {
	if len(samples) == 0 {
		return errSkip
	}
	w.notef("%d of %s", len(samples), p.kind)
	do := p.request(w, samples)
	for range pick(w, 1, 1, 2) {
		if err := w.change(local, do); err != nil {
			return err
		}
	}
	p.apply(w.samples, p.kind, samples)
	return nil
}

func (p protocol) writeOpen(w *world) error { return p.write(w, w.open(p.kind, p.draw(w, 20))) }

func (w *world) writeHistory() error {
	for _, p := range protocols {
		if samples := w.open(p.kind, p.draw(w, 80)); len(samples) > 0 {
			if err := p.write(w, samples); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeLate sends a sample that may have expired, or may race with the closing of its day.
func (w *world) writeLate() error {
	p := pick(w, protocols...)
	samples := p.draw(w, 1)
	if len(samples) == 0 || w.isOpen(p.kind, samples[0].At) {
		return p.write(w, samples)
	}
	w.notef("%s %v", p.kind, describe(samples))
	do, attempts := p.request(w, samples), 0
	err := w.change(w.reachOfEvents(samples), func(ctx context.Context, c *node.Client) error {
		attempts++
		return do(ctx, c)
	})
	isExpired := w.isExpired(p.kind, samples[0].At)
	isRejected := mentions(err, "closed for the archive") || (isExpired && mentions(err, "retention"))
	switch {
	case err == nil && isExpired:
		return fmt.Errorf("an expired sample of %s is accepted: %v", p.kind, describe(samples))
	case err != nil && !isRejected:
		return err
	case err == nil, attempts > 1 && !isExpired && w.audit(p.kind) != nil: // An earlier attempt may have stored it.
		w.notef("(stored)")
		p.apply(w.samples, p.kind, samples)
	}
	return nil
}

// writeUntimed stores an event without a timestamp, through any node if through is nil.
func (w *world) writeUntimed(through *node.Client) error {
	key, sent := w.unique("key"), w.now()
	s := oracle.Sample{Host: hosts[w.serial%len(hosts)], Value: float64(w.serial)}
	body := fmt.Sprintf(`{"metric_name":%q,"value":%v,"tags":{"host":%q}}`, untimed, s.Value, s.Host)
	return w.change(local, func(ctx context.Context, c *node.Client) error {
		text, err := send(ctx, cmp.Or(through, c), http.MethodPost, "/metrics", body, "Idempotency-Key", key)
		if err != nil {
			return err
		}
		var stored struct{ Timestamp time.Time }
		err = json.Unmarshal([]byte(text), &stored)
		s.At = stored.Timestamp
		if err != nil || s.At.Before(sent.Add(-time.Minute)) || s.At.After(w.now().Add(time.Minute)) {
			return fmt.Errorf("a sample that was sent at %v is stored as %s", sent, text)
		}
		w.samples.Add(untimed, []oracle.Sample{s})
		return nil
	})
}

// deleteSamples deletes up to three days of a metric or series, and sometimes all.
func (w *world) deleteSamples() error {
	q := oracle.Query{Kind: pick(w, protocols...).kind, Host: pick(w, "", pick(w, hosts...)), Until: w.daysAgo(-1)}
	if !w.oneIn(8) {
		q.From = w.timeIn(w.daysAgo(1+w.rand.IntN(historyDays)), time.Second)
		const tick = time.Microsecond // An end that is this far from a timestamp lies amid the values of its record.
		ends := pick(w, [][2]time.Duration{{0, tick}, {tick, day / 2}, {0, day + tick}, {0, 3 * day}}...)
		q.From, q.Until = q.From.Add(ends[0]), q.From.Add(ends[1])
	}
	return w.perform(local, rangeDeletion(q))
}

// flush needs every node.
func (w *world) flush() error {
	if len(w.soundNodes()) < len(w.Nodes) {
		return errSkip
	}
	return w.change(local, call(http.MethodPost, "/cluster/flush", ""))
}
