package notification

import (
	"slices"
	"time"
)

// Result says what has become of an attempt to notify.
type Result string

// The results of an attempt. They are stored.
const (
	ResultDelivered Result = "delivered"
	ResultFailed    Result = "failed"
	ResultWithheld  Result = "withheld" // in trial mode
)

// An attempt lists its alerts up to listedBytesMax. Beyond that, and up to AttemptBytesMax, it lists only one alert of
// each name, so that a search by name still finds it.
const (
	listedBytesMax = 32 << 10
	// AttemptBytesMax bounds Attempt.Size.
	AttemptBytesMax = 96 << 10
	causeBytesMax   = 1000
	overheadBytes   = 32 // of a label or an alert in JSON
)

// Attempt is the outcome of one attempt to notify a receiver. It has no secrets. Its JSON form is stored.
type Attempt struct {
	Time        time.Time   `json:"time"` // when the attempt ended
	Node        string      `json:"node"`
	Receiver    string      `json:"receiver"`
	Integration string      `json:"integration"`
	Result      Result      `json:"result"`
	Cause       string      `json:"cause,omitempty"` // of a failure
	Alerts      []SentAlert `json:"alerts"`
	Unlisted    int         `json:"unlisted,omitempty"` // the number of further alerts
}

// SentAlert is an alert in a notification. Its labels are those that the receiver sees, and must not be modified.
type SentAlert struct {
	Labels   map[string]string `json:"labels"`
	Resolved bool              `json:"resolved,omitempty"`
}

func (a SentAlert) name() string { return a.Labels["alertname"] }

func (a SentAlert) size() int {
	size := overheadBytes
	for name, value := range a.Labels {
		size += len(name) + len(value) + overheadBytes
	}
	return size
}

// Size estimates the bytes of o.
func (o Attempt) Size() int {
	size := len(o.Node) + len(o.Receiver) + len(o.Integration) + len(o.Cause) + 4*overheadBytes
	for _, a := range o.Alerts {
		size += a.size()
	}
	return size
}

// Bounded returns o with a cause and a list of alerts that fit into AttemptBytesMax.
func (o Attempt) Bounded() Attempt {
	all := o.Alerts
	o.Alerts = nil
	o.Cause = o.Cause[:min(len(o.Cause), causeBytesMax)]
	size, named := o.Size(), map[string]bool{}
	for _, a := range all {
		grown := size + a.size()
		if grown > AttemptBytesMax || (grown > listedBytesMax && named[a.name()]) {
			o.Unlisted++
			continue
		}
		size = grown
		named[a.name()] = true
		o.Alerts = append(o.Alerts, a)
	}
	return o
}

// HasAlert reports whether o lists an alert of this name.
func (o Attempt) HasAlert(name string) bool {
	return slices.ContainsFunc(o.Alerts, func(a SentAlert) bool { return a.name() == name })
}

// HistoryEntry is an attempt, or a run of equal failures of one notification, which Attempt ends.
type HistoryEntry struct {
	Attempt
	Attempts int
	First    time.Time // when the first attempt ended
}
