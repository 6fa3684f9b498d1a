package model

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/oracle"
)

// edit is a request whose effect or response depends on the stored samples, and what became of it. Once it is drawn, it
// does not use the world, so any goroutine can send it.
type edit struct {
	name  string
	kind  oracle.Kind
	mode  mode
	rows  cells
	scope oracle.Query // of clearing and reading
	once  bool         // an idempotency key keeps retries from taking effect
	send  func(context.Context, *node.Client) (outcome, error)

	outcome

	began, ended time.Time
	failures     int // attempts that may have taken effect, too
}

// attempt is the edit's request.
func (e *edit) attempt(ctx context.Context, c *node.Client) (err error) {
	if e.began.IsZero() {
		e.began = time.Now()
	}
	e.outcome, err = e.send(ctx, c)
	e.ended = time.Now()
	if err != nil {
		e.failures++
	}
	return err
}

func (e *edit) touches(c cell) bool { return e.rows[c] != nil || selects(e.scope, c.sample(entry{})) }

func (e *edit) String() string {
	const layout = "15:04:05.000"
	return fmt.Sprintf("%s (%s to %s, %d failures, %v, %d unknown)",
		e.name, e.began.UTC().Format(layout), e.ended.UTC().Format(layout), e.failures, e.figures, e.unknown)
}

// perform sends an edit while no other client is active, checks its counts, and updates the model.
func (w *world) perform(r reach, e *edit) error {
	w.notef("%s", e.name)
	mayLoseResponses := len(w.Nodes) > 1 || len(w.faults) > 0
	if err := w.change(r, e.attempt); err != nil {
		return err
	}
	if e.unknown > 0 && e.failures == 0 && !mayLoseResponses {
		return fmt.Errorf("wrong count: %v has lost no response", e)
	}
	if e.closed { // The model does not know exactly when a day is closed.
		return w.reconcile(w.everything(e.kind), []*edit{e})
	}
	h := history{before: cellsOf(w.samples[e.kind]), edits: []*edit{e}}
	h.after = maps.Clone(h.before)
	for c := range h.cells() {
		if e.touches(c) {
			h.after[c], _ = e.mode.apply(h.before[c], e.rows[c])
		}
	}
	w.samples[e.kind] = h.after.samples()
	if e.absent && len(w.samples[e.kind]) > 0 {
		return fmt.Errorf("%v does not find the metric", e)
	}
	return h.check()
}

// reconcile reads a range after edits of it. If they explain its samples, the model takes these over.
func (w *world) reconcile(q oracle.Query, edits []*edit) error {
	last := observation(q)
	if err := w.change(archived, last.attempt); err != nil {
		return err
	}
	h := history{before: cellsOf(selected(w.samples, q)), after: last.rows, edits: edits, closed: w.closedBefore()}
	if err := h.check(); err != nil {
		return fmt.Errorf("%s: %w", q.Kind, err)
	}
	w.samples[q.Kind] = slices.DeleteFunc(w.samples[q.Kind], func(s oracle.Sample) bool { return selects(q, s) })
	w.samples.Add(q.Kind, last.rows.samples())
	return nil
}

// observation reads a range in one response, since a page may end amid a cell.
func observation(q oracle.Query) *edit {
	e := &edit{name: "read", kind: q.Kind, mode: reading, scope: q, once: true}
	e.send = func(ctx context.Context, c *node.Client) (outcome, error) {
		samples, err := exportPages(ctx, c, samplesParams(q))
		e.rows = cellsOf(samples)
		if hasStatus(err, http.StatusNotFound) {
			err = nil
		}
		return outcome{}, err
	}
	return e
}

// batch appends or replaces by POST /metrics. It has an idempotency key if it needs one, and sometimes otherwise.
func (w *world) batch(kind oracle.Kind, m mode, rows []oracle.Sample) *edit {
	path := "/metrics"
	if m == replacing {
		path += "?replace=true"
	}
	e := &edit{name: fmt.Sprint("POST ", path, " of ", len(rows)), kind: kind, mode: m, rows: cellsOf(rows)}
	ids := len(identified(rows))
	var header []string
	if e.once = w.oneIn(3) || (m == appending && ids < len(rows)); e.once {
		header = []string{"Idempotency-Key", w.unique("key")}
	}
	isMerge := m == replacing || ids > 0
	e.send = func(ctx context.Context, c *node.Client) (outcome, error) {
		body, err := send(ctx, c, http.MethodPost, path, oracle.NativeJSON(kind, rows), header...)
		if o, isRejection := parseRejection(body, len(rows)); isRejection {
			return o, nil
		} else if err != nil {
			return outcome{}, err
		}
		return parseBatch(body, rows, isMerge)
	}
	return e
}

// lineWrite replaces by line protocol, with one of the rows of each cell.
func lineWrite(kind oracle.Kind, rows []oracle.Sample) *edit {
	e := &edit{name: "POST /write", kind: kind, mode: replacing, rows: lastOfEachCell(rows)}
	body := oracle.Lines(kind, e.rows.samples())
	write := call(http.MethodPost, lineProtocol.path, body, "Content-Type", lineProtocol.contentType)
	e.send = func(ctx context.Context, c *node.Client) (outcome, error) { return outcome{}, write(ctx, c) }
	return e
}

// rangeDeletion deletes what a query selects. Without a start, the request has no range.
func rangeDeletion(q oracle.Query) *edit {
	params := url.Values{}
	if !q.From.IsZero() {
		params.Set("from", stamp(q.From))
		params.Set("to", stamp(q.Until.Add(-time.Microsecond)))
	}
	if q.Host != "" {
		params.Set("tag.host", q.Host)
	}
	e := deletion(q.Kind, clearing, params)
	e.scope = q
	return e
}

func eventDeletion(kind oracle.Kind, s oracle.Sample) *edit {
	params := url.Values{"id": {s.ID}, "from": {stamp(s.At)}, "to": {stamp(s.At)}, "tag.host": {s.Host}}
	e := deletion(kind, removing, params)
	e.rows = cellsOf([]oracle.Sample{s})
	return e
}

func deletion(kind oracle.Kind, m mode, params url.Values) *edit {
	e := &edit{name: fmt.Sprint("DELETE ", kind, " ", params), kind: kind, mode: m}
	e.send = func(ctx context.Context, c *node.Client) (outcome, error) {
		response, err := c.Do(ctx, http.MethodDelete, "/metrics/"+string(kind)+"?"+params.Encode(), "")
		count := response.Header.Get("X-RaftMetrics-Deleted")
		switch o, _ := parseRejection(response.Body, 0); {
		case err != nil, o.closed && m == removing:
			return o, err
		case response.Status == http.StatusNotFound:
			return outcome{absent: true, figures: map[figure]int{removed: 0}}, nil
		case response.Status != http.StatusNoContent:
			return o, &node.StatusError{Request: e.name, Response: response}
		case count == "", count == "0" && kind == latency: // Histograms are not counted.
			return o, nil
		}
		n, err := strconv.Atoi(count)
		return outcome{figures: map[figure]int{removed: n}}, err
	}
	return e
}
