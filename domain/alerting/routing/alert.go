// Package routing has the alerts of the whole cluster as the router sees them, and decides when it knows enough of them
// to notify.
package routing

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"maps"
	"time"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// AlertBytesMax bounds the labels, annotations and URL of a posted alert together.
const AlertBytesMax = 64 << 10

// Source identifies where alerts come from: it is the task ID of a rule group, or Posted.
type Source uint64

// Posted is the source of the alerts that other programs send to the API.
const Posted Source = 0

// Unknown stands for the rule groups of nodes that have not said which ones they have.
const Unknown = ^Source(0)

// Alert is a firing or resolved alert. Its maps are shared and must not be modified. Its JSON form is stored.
type Alert struct {
	Source Source            `json:"source,omitempty"`
	Labels map[string]string `json:"labels"`
	// RuleLabels are the labels before external_labels and relabeling, or nil if those change nothing.
	RuleLabels   map[string]string `json:"ruleLabels,omitempty"`
	Annotations  map[string]string `json:"annotations,omitempty"`
	GeneratorURL string            `json:"generatorURL,omitempty"`
	StartsAt     time.Time         `json:"startsAt"`
	// ResolvedAt is zero while the alert fires.
	ResolvedAt time.Time `json:"resolvedAt,omitzero"`
	// UpdatedAt is when the source last confirmed the alert, and ValidUntil is how long that confirmation holds.
	UpdatedAt  time.Time `json:"updatedAt,omitzero"`
	ValidUntil time.Time `json:"validUntil,omitzero"`
	// Inherited marks an end in the first report of its source, which a previous router may have sent.
	Inherited bool `json:"-"`
}

// Key returns a string that is equal for alerts with equal labels, which are the same alert.
func (a *Alert) Key() string { return rule.LabelsKey(a.Labels) }

// IsFiring reports whether the alert is not resolved.
func (a *Alert) IsFiring() bool { return a.ResolvedAt.IsZero() }

// SeriesLabels returns the labels that decide who may see the alert. External labels do not count, since they would
// show every alert to a token whose selector names one.
func (a *Alert) SeriesLabels() map[string]string {
	if a.RuleLabels != nil {
		return a.RuleLabels
	}
	return a.Labels
}

// sameContent reports whether receivers would see no difference between two firing alerts with equal labels.
func (a *Alert) sameContent(b *Alert) bool {
	return a.Source == b.Source && a.StartsAt.Equal(b.StartsAt) && a.GeneratorURL == b.GeneratorURL &&
		maps.Equal(a.Annotations, b.Annotations)
}

// Accept completes a posted alert as Alertmanager does. ValidUntil is what the client sent as endsAt; without one the
// alert resolves after timeout.
func (a *Alert) Accept(now time.Time, timeout time.Duration) error {
	if a.StartsAt.IsZero() {
		a.StartsAt = a.ValidUntil
	}
	if a.StartsAt.IsZero() {
		a.StartsAt = now
	}
	if a.ValidUntil.IsZero() {
		a.ValidUntil = now.Add(timeout)
	}
	a.UpdatedAt, a.Labels = now, maps.Clone(a.Labels)
	maps.DeleteFunc(a.Labels, func(_, value string) bool { return value == "" })
	size := len(a.GeneratorURL)
	for _, pairs := range []map[string]string{a.Labels, a.Annotations} {
		for name, value := range pairs {
			if name == "" || !utf8.ValidString(name) || !utf8.ValidString(value) {
				return fault.Field("labels", "or annotations have an empty name or invalid UTF-8",
					"names and values in UTF-8")
			}
			size += len(name) + len(value)
		}
	}
	switch {
	case len(a.Labels) == 0:
		return fault.Field("labels", "are missing", "at least one label with a value")
	case a.ValidUntil.Before(a.StartsAt):
		return fault.Field("endsAt", "is before startsAt", "a later time")
	case size > AlertBytesMax:
		return fault.Field("annotations", "and labels are too long", fmt.Sprintf("at most %d KiB", AlertBytesMax>>10))
	}
	return nil
}

// Continue keeps the start of the previous post of the same alert if their time spans overlap.
func (a *Alert) Continue(previous *Alert) {
	if previous.StartsAt.Before(a.StartsAt) && a.StartsAt.Before(previous.ValidUntil) {
		a.StartsAt = previous.StartsAt
	}
}

// Snapshot is all firing and recently resolved alerts of a source at one time.
type Snapshot struct {
	Source   Source
	At       time.Time     // of the evaluation
	Interval time.Duration // until the next one
	// Digest is equal for snapshots of a source with equal alerts, so a node need not send those that its peer has.
	Digest uint64
	Alerts []Alert
}

// NewSnapshot returns a snapshot with its digest.
func NewSnapshot(source Source, at time.Time, interval time.Duration, alerts []Alert) Snapshot {
	digest := uint64(source)
	for i := range alerts {
		a, h := &alerts[i], fnv.New64a()
		text := []byte(a.Key() + "\xfe" + rule.LabelsKey(a.Annotations) + "\xfe" + a.GeneratorURL)
		text = binary.AppendVarint(binary.AppendVarint(text, a.StartsAt.UnixMicro()), a.ResolvedAt.UnixMicro())
		_, _ = h.Write(text) // never fails
		digest += h.Sum64()  // independent of the order
	}
	return Snapshot{Source: source, At: at, Interval: interval, Digest: digest, Alerts: alerts}
}

// isOverdue reports whether a whole interval has passed since the next evaluation was due.
func (s *Snapshot) isOverdue(now time.Time) bool { return now.Sub(s.At) > 2*s.Interval }
