package archive

import (
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// indexFormat is the version of an encoded Index.
const indexFormat = 1

// Index is a State as it is published in the store, or pinned there.
type Index struct {
	At metric.Timestamp `json:"at"` // the retention time, not before the state was current; 0 in a pin
	State
}

type indexRecord struct {
	Format int `json:"format"`
	Index
}

// Encode returns the content of the index's object.
func (x Index) Encode() ([]byte, error) {
	x.Trouble = Trouble{}
	x.Owed, x.Unpurged, x.Months = nil, nil, nil
	x.Versions, x.Former = append(slices.Clip(x.Versions), x.Former...), nil // readers of the files need both
	return json.Marshal(indexRecord{Format: indexFormat, Index: x})
}

// DecodeIndex reads what Index.Encode returned.
func DecodeIndex(data []byte) (Index, error) {
	var r indexRecord
	err := json.Unmarshal(data, &r)
	if i, _ := r.find(r.Written); r.Rewinds > 0 && i < len(r.Versions) {
		r.Versions, r.Former = r.Versions[:i:i], r.Versions[i:]
	}
	if err := errors.Join(err, r.Check()); err != nil || r.Format != indexFormat {
		return Index{}, fault.Newf(fault.Unavailable, "archive_index_invalid",
			"not an index of an archive in format %d", indexFormat).WithCause(err)
	}
	return r.Index, nil
}

// MarshalText returns the date.
func (d Day) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText reads a date.
func (d *Day) UnmarshalText(text []byte) error {
	at, err := time.Parse(time.DateOnly, string(text))
	*d = DayOf(metric.Timestamp(at.UnixMicro()))
	return err
}

type deletionRecord struct {
	Revision     uint64           `json:"revision"`
	Metrics      []string         `json:"metrics"`
	Matchers     []matcherRecord  `json:"matchers,omitempty"`
	From         metric.Timestamp `json:"from"`
	To           metric.Timestamp `json:"to"`
	WholeRecords bool             `json:"whole_records,omitempty"`

	// A deletion by ID has EventMetrics instead of Metrics, so that releases without IDs do not hide its whole range.
	Event        string   `json:"event,omitempty"`
	EventMetrics []string `json:"event_metrics,omitempty"`
}

type matcherRecord struct {
	Key    string           `json:"key"`
	Op     metric.MatcherOp `json:"op"`
	Values []string         `json:"values"`
}

// MarshalJSON implements json.Marshaler.
func (d Deletion) MarshalJSON() ([]byte, error) {
	r := deletionRecord{Revision: d.Revision, From: d.Range.From(), To: d.Range.To(), WholeRecords: d.WholeRecords}
	for _, name := range d.Metrics {
		r.Metrics = append(r.Metrics, name.String())
	}
	if !d.Event.IsZero() {
		r.Event = d.Event.String()
		r.EventMetrics, r.Metrics = r.Metrics, nil
	}
	for _, m := range d.Matchers.List() {
		r.Matchers = append(r.Matchers, matcherRecord{Key: m.Key, Op: m.Op, Values: m.Values})
	}
	return json.Marshal(r)
}

// UnmarshalJSON implements json.Unmarshaler.
func (d *Deletion) UnmarshalJSON(data []byte) error {
	var r deletionRecord
	if err := json.Unmarshal(data, &r); err != nil {
		return err
	}
	*d = Deletion{Revision: r.Revision, WholeRecords: r.WholeRecords}
	var errEvent error
	if r.Event != "" {
		r.Metrics = r.EventMetrics
		d.Event, errEvent = metric.NewEventID([]byte(r.Event))
	}
	for _, text := range r.Metrics {
		name, err := metric.New(text)
		if err != nil {
			return err
		}
		d.Metrics = append(d.Metrics, name)
	}
	var list []metric.Matcher
	for _, m := range r.Matchers {
		list = append(list, metric.Matcher{Key: m.Key, Op: m.Op, Values: m.Values})
	}
	var errMatchers, errRange error
	d.Matchers, errMatchers = metric.NewSelection(list)
	d.Range, errRange = calendar.NewTimeRange(&r.From, &r.To)
	return errors.Join(errEvent, errMatchers, errRange)
}

func encodedBytes(deletions []Deletion) int {
	data, _ := json.Marshal(deletions) // strings and numbers cannot fail
	return len(data)
}

type cutoffsRecord struct {
	Epoch   uint64           `json:"epoch"`
	Default metric.Timestamp `json:"default"`
	Rules   []ruleRecord     `json:"rules,omitempty"`
	Since   *Day             `json:"since,omitempty"`
}

type ruleRecord struct {
	Pattern string           `json:"pattern"`
	Before  metric.Timestamp `json:"before"`
}

// MarshalJSON implements json.Marshaler.
func (c Cutoffs) MarshalJSON() ([]byte, error) {
	r := cutoffsRecord{Epoch: c.Epoch, Default: c.Default, Since: c.Since}
	for _, rule := range c.Rules {
		r.Rules = append(r.Rules, ruleRecord(rule))
	}
	return json.Marshal(r)
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *Cutoffs) UnmarshalJSON(data []byte) error {
	var r cutoffsRecord
	err := json.Unmarshal(data, &r)
	*c = Cutoffs{Cutoffs: metric.Cutoffs{Epoch: r.Epoch, Default: r.Default}, Since: r.Since}
	for _, rule := range r.Rules {
		c.Rules = append(c.Rules, metric.CutoffRule(rule))
	}
	return err
}
