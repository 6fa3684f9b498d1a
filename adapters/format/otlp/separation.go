package otlp

import (
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"
	common "go.opentelemetry.io/proto/otlp/common/v1"

	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
)

// processID is the resource attribute that tells forked workers apart.
const processID = "process.pid"

// descriptivePrefixes begin the resource attributes that never become labels of separated senders: they describe a
// sender rather than name it, or may contain secrets.
var descriptivePrefixes = []string{
	"telemetry.", "os.", "host.arch", "host.cpu.", "host.ip", "host.mac",
	"process.command", "process.runtime.", "process.executable.path", "container.command",
}

// distinguishes reports whether a resource attribute becomes a label of separated senders.
func distinguishes(key string) bool {
	return key != serviceName && key != serviceNamespace && key != serviceInstance &&
		!slices.ContainsFunc(descriptivePrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// currentSender is the sender of the current scope.
type currentSender struct {
	key      sender.Key
	probe    sender.Probe // with the fields that its data points have in common
	promoted []label      // replaces Decoder.promoted once it is separated, except for deltas and brief points
	// common is the separation of all its data points. conditional has the entries that may add to it for some: those
	// with a selector, and the remnants. isNoted says which of those are in Decoder.applied.
	common      separation
	conditional []sender.Entry
	isNoted     []bool
	point       separation // of the current data point
	isBrief     bool       // the current data point
	isRejected  bool       // it would be mixed with another sender, and the list is full
}

// separation is a sender.Separation, and the time since which it applies.
type separation struct {
	by     sender.Separation
	since  metric.Timestamp
	isKept bool // it is that of a remnant
}

// setSender looks up the sender of a scope. A resource with a job is one sender. Those of a Collector have none, and
// are told apart by their scopes, which name the receivers.
func (d *Decoder) setSender(attributes []*common.KeyValue, scope string, isFirstScope bool) {
	job, instance := labelValue(d.identity, model.JobLabel), labelValue(d.identity, model.InstanceLabel)
	if !isFirstScope && job != "" {
		return
	}
	d.probes.endSender()
	d.sender.key = sender.ResourceKey(strings.Clone(job), strings.Clone(instance), scope) // Senders keeps it.
	if d.options.Senders == nil {
		return
	}
	if isFirstScope {
		_, isSDK := valueOf(attributes, "telemetry.sdk.name") // Go's SDK omits it from a custom resource.
		pid, _ := valueOf(attributes, processID)
		d.sender.probe = sender.Probe{
			HasID: instance != "", IsProcess: isSDK || (job != "" && instance == ""),
			ProcessID: label{processID, pid}.hash(),
		}
		for _, a := range attributes {
			if distinguishes(a.GetKey()) {
				d.sender.probe.Attributes += label{a.GetKey(), stringOf(a.GetValue())}.hash()
			}
		}
	}
	d.sender.isRejected = d.probes.isRejected()
	entries := d.options.Senders.EntriesOf(d.sender.key)
	d.setEntries(entries)
	if len(entries) > 0 && d.sender.promoted == nil {
		d.sender.promoted = d.promotedLabels(attributes, distinguishes)
	}
}

// setEntries takes the entries and remnants of the current sender.
func (d *Decoder) setEntries(entries []sender.Entry) {
	s := &d.sender
	s.common = separation{}
	s.conditional = nil
	for _, e := range entries {
		if e.IsRemnant() || !e.Within.IsAll() {
			s.conditional = append(s.conditional, e)
			continue
		}
		s.common = separation{by: e.By, since: e.MixedTo}
		d.applied = append(d.applied, e)
	}
	s.isNoted = make([]bool, len(s.conditional))
	s.point = s.common
}

// hasLabelsByPoint reports whether the labels from the resource can differ between the data points of the current
// metric.
func (d *Decoder) hasLabelsByPoint() bool {
	return !d.isDelta && (d.sender.common.by >= sender.ByStartTime || len(d.sender.conditional) > 0)
}

// setSeparatedLabels sets the labels of a data point for which hasLabelsByPoint holds. A selector is compared with the
// labels that the point has so far, since its token had to match those when it caused the entry.
func (d *Decoder) setSeparatedLabels(name string, p point, arrived arrival) error {
	s := &d.sender
	s.point = s.common
	s.isBrief = arrived.start != 0 && arrived.at-d.start < sender.BriefMax.Milliseconds()
	for isRaised := true; isRaised; isRaised = d.raiseSeparation(name, arrived) {
		if err := d.setLabels(p.GetAttributes()); err != nil {
			return err
		}
	}
	if s.point.by >= sender.ByStartTime && arrived.start != 0 && !s.isBrief {
		d.labels = slices.DeleteFunc(d.labels, func(l label) bool { return l.name == sender.StartLabel })
		d.labels = append(d.labels, label{sender.StartLabel, strconv.FormatUint(arrived.start, 10)})
	}
	return nil
}

// raiseSeparation applies the conditional entries to the current data point, and reports whether one separates it more.
func (d *Decoder) raiseSeparation(name string, arrived arrival) (isRaised bool) {
	s := &d.sender
	for i := range s.conditional {
		e := &s.conditional[i]
		isOver := e.IsRemnant() && (d.isGauge || !e.Keeps(int64(arrived.start)))
		if e.By <= s.point.by || isOver || !e.Within.HasFunc(name, d.currentLabel) {
			continue
		}
		s.point = separation{by: e.By, since: e.MixedTo, isKept: e.IsRemnant()}
		isRaised = true
		if !s.isNoted[i] {
			s.isNoted[i] = true
			d.applied = append(d.applied, *e)
		}
	}
	return isRaised
}

// currentLabel returns the value of a label of the current data point, and reports whether it has one.
func (d *Decoder) currentLabel(name string) (string, bool) {
	i := slices.IndexFunc(d.labels, func(l label) bool { return l.name == name && l.value != "" })
	if i < 0 {
		return "", false
	}
	return d.labels[i].value, true
}

func labelValue(sorted []label, name string) string {
	if i, found := slices.BinarySearchFunc(sorted, label{name: name}, compareLabels); found {
		return sorted[i].value
	}
	return ""
}

// isLeftBrief reports whether the current data point is too brief for a separation by start time, which would give each
// run of a command its own series. It keeps its original labels, which the longer processes have left.
func (s *currentSender) isLeftBrief() bool { return s.isBrief && s.point.by >= sender.ByStartTime }

// promotedOfPoint returns the labels that the current data point gets from its resource. Deltas are never separated:
// they add up whoever sends them, and a retry must find its first attempt.
func (d *Decoder) promotedOfPoint() []label {
	if d.isDelta || d.sender.point.by == sender.None || d.sender.isLeftBrief() {
		return d.promoted
	}
	return d.sender.promoted
}
