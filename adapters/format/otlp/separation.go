package otlp

import (
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"
	common "go.opentelemetry.io/proto/otlp/common/v1"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/sender"
)

// startLabel has the start time of a cumulative data point in nanoseconds, for sender.ByStartTime.
const startLabel = "otel_start"

var errBrief = fault.New(fault.Invalid, "resource_collision",
	"the processes of this job share their series, and this one is under five seconds old; "+
		"if it ends before its next export, set OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE=delta")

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
	probe    sender.Probe     // with the fields that its data points have in common
	since    metric.Timestamp // when it was separated, or 0
	promoted []label          // replaces Decoder.promoted once it is separated, except for deltas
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
		d.sender.probe = sender.Probe{HasID: instance != "", IsProcess: isSDK || (job != "" && instance == "")}
		for _, a := range attributes {
			if distinguishes(a.GetKey()) {
				d.sender.probe.Attributes += label{a.GetKey(), stringOf(a.GetValue())}.hash()
			}
		}
	}
	entry := d.options.Senders.Separation(d.sender.key)
	d.sender.probe.Applied = entry.By
	d.sender.since = entry.MixedTo
	if entry.By != sender.None && d.sender.promoted == nil {
		d.sender.promoted = d.promotedLabels(attributes, distinguishes)
	}
}

func labelValue(sorted []label, name string) string {
	if i, found := slices.BinarySearchFunc(sorted, label{name: name}, compareLabels); found {
		return sorted[i].value
	}
	return ""
}

// promotedOfPoint returns the labels that the current data point gets from its resource. Deltas are never separated:
// they add up whoever sends them, and a retry must find its first attempt.
func (d *Decoder) promotedOfPoint() []label {
	if d.isDelta || d.sender.probe.Applied == sender.None {
		return d.promoted
	}
	return d.sender.promoted
}

// addStartLabel adds the start time of the current data point to its labels, if its sender needs that.
func (d *Decoder) addStartLabel(p arrival) error {
	if d.sender.probe.Applied < sender.ByStartTime || p.start == 0 {
		return nil
	}
	if p.at-d.start < sender.BriefMax.Milliseconds() {
		return errBrief
	}
	d.labels = slices.DeleteFunc(d.labels, func(l label) bool { return l.name == startLabel })
	d.labels = append(d.labels, label{startLabel, strconv.FormatUint(p.start, 10)})
	return nil
}
