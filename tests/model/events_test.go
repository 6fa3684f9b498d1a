package model

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

const (
	idColumn   = "__id__"
	idBytesMax = 128
)

// eventID draws an ID that the run has not used.
func (w *world) eventID() string {
	name := w.unique("order")
	return pick(w,
		name,
		fmt.Sprintf("%08d", w.serial),
		fmt.Sprintf("%08x-0000-4000-8000-%012x", w.rand.Uint32(), w.serial),
		name+`, "größe" \ 注文`,
		name+strings.Repeat("x", w.rand.IntN(idBytesMax-len(name))),
		name+strings.Repeat("x", idBytesMax-len(name)),
	)
}

// identified returns the samples that have an ID.
func identified(samples []oracle.Sample) []oracle.Sample {
	return slices.DeleteFunc(slices.Clone(samples), func(s oracle.Sample) bool { return s.ID == "" })
}

// some draws at least one of the samples, if there are any, in random order.
func (w *world) some(samples []oracle.Sample) []oracle.Sample {
	drawn := slices.Clone(samples)
	w.rand.Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
	return drawn[:min(len(drawn), 1+len(drawn)/pick(w, 1, 1, 2, 10))]
}

// revalued gives a quarter of the samples new values.
func (w *world) revalued(samples []oracle.Sample) []oracle.Sample {
	for i := range samples {
		if w.oneIn(4) {
			samples[i].Value = w.value()
		}
	}
	return samples
}

// correct replaces stored events, and some that do not exist.
func (w *world) correct() error {
	samples := w.open(oracle.Events, append(events.draw(w, 20), w.revalued(w.some(w.samples[oracle.Events]))...))
	if len(samples) == 0 {
		return errSkip
	}
	return w.perform(local, w.batch(oracle.Events, replacing, samples))
}

// replayEvents sends events with IDs again, also into closed days. Some have another value, and some may be new.
func (w *world) replayEvents() error {
	samples := identified(append(events.draw(w, pick(w, 0, 8)), w.revalued(w.some(w.samples[oracle.Events]))...))
	samples = slices.DeleteFunc(samples, func(s oracle.Sample) bool { return w.isExpired(oracle.Events, s.At) })
	if len(samples) == 0 {
		return errSkip
	}
	return w.perform(w.reachOfEvents(samples), w.batch(oracle.Events, appending, samples))
}

// reachOfEvents returns what a write needs: events with IDs are looked up in closed days.
func (w *world) reachOfEvents(samples []oracle.Sample) reach {
	isDropped := func(s oracle.Sample) bool { return s.At.Before(w.droppedBefore()) }
	return reach(slices.ContainsFunc(identified(samples), isDropped))
}

// deleteEvent deletes an event by its ID, or misses it because of another series.
func (w *world) deleteEvent() error {
	samples := identified(w.samples[oracle.Events])
	if len(samples) == 0 {
		return errSkip
	}
	s := pick(w, samples...)
	s.Host = pick(w, s.Host, pick(w, hosts...))
	return w.perform(w.reachOfEvents([]oracle.Sample{s}), eventDeletion(oracle.Events, s))
}

// readIDs compares the events in a table, which SQL or GET /samples returns.
func (w *world) readIDs() error {
	q := w.query([]oracle.Kind{oracle.Events})
	if len(w.samples[q.Kind]) == 0 {
		return errSkip
	}
	method, path, statement := http.MethodGet, "/samples?format=csv&"+samplesParams(q).Encode(), ""
	if w.oneIn(2) {
		method, path = http.MethodPost, "/sql?format=csv"
		statement = fmt.Sprintf("SELECT time, value, host, %s FROM %s WHERE time >= '%s' AND time < '%s' AND "+
			"starts_with(host, '%s')", idColumn, q.Kind, stamp(q.From), stamp(q.Until), q.Host)
	}
	w.notef("by %s", method)
	return w.read(w.reachOf(q), func(ctx context.Context, c *node.Client) error {
		text, err := send(ctx, c, method, path, statement, "Content-Type", "text/plain")
		if err != nil {
			return err
		}
		got, err := parseTable(text)
		return errors.Join(err, compare(w.samples, q, got))
	})
}

// parseTable reads CSV with a header, whose columns are the time, the value, the host and perhaps the ID.
func parseTable(text string) (samples []oracle.Sample, err error) {
	records, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	for i := 1; i < len(records) && err == nil; i++ {
		var fields [4]string
		copy(fields[:], records[i])
		at, errTime := time.Parse(time.RFC3339Nano, fields[0])
		value, errValue := strconv.ParseFloat(fields[1], 64)
		samples = append(samples, oracle.Sample{Host: fields[2], At: at, Value: value, ID: fields[3]})
		err = errors.Join(errTime, errValue)
	}
	return samples, err
}
