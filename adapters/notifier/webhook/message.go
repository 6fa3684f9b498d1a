package webhook

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
)

// message is what receivers and templates get, with the names that Alertmanager gives its parts.
type message struct {
	Version           string `json:"version"`
	GroupKey          string `json:"groupKey"`
	TruncatedAlerts   int    `json:"truncatedAlerts"`
	Status            string `json:"status"`
	Receiver          string `json:"receiver"`
	GroupLabels       KV     `json:"groupLabels"`
	CommonLabels      KV     `json:"commonLabels"`
	CommonAnnotations KV     `json:"commonAnnotations"`
	ExternalURL       string `json:"externalURL"`
	Alerts            Alerts `json:"alerts"`
}

// Alert is one alert of a message.
type Alert struct {
	Status       string    `json:"status"`
	Labels       KV        `json:"labels"`
	Annotations  KV        `json:"annotations"`
	StartsAt     time.Time `json:"startsAt"`
	EndsAt       time.Time `json:"endsAt"`
	GeneratorURL string    `json:"generatorURL"`
	Fingerprint  string    `json:"fingerprint"`
}

// Alerts are the alerts of a message, of which there is one.
type Alerts []Alert

func (a Alerts) of(status string) (some []Alert) {
	for _, one := range a {
		if one.Status == status {
			some = append(some, one)
		}
	}
	return some
}

const (
	firing   = "firing"
	resolved = "resolved"
)

// Firing returns the alerts that fire.
func (a Alerts) Firing() []Alert { return a.of(firing) }

// Resolved returns those that have ended.
func (a Alerts) Resolved() []Alert { return a.of(resolved) }

// KV are labels or annotations.
type KV map[string]string

// Pair is one of them.
type Pair struct{ Name, Value string }

// Pairs are some in their order.
type Pairs []Pair

// SortedPairs returns all by name, alertname first.
func (kv KV) SortedPairs() Pairs {
	pairs := make(Pairs, 0, len(kv))
	for _, name := range slices.Sorted(maps.Keys(kv)) {
		pairs = append(pairs, Pair{name, kv[name]})
	}
	if i := slices.IndexFunc(pairs, func(p Pair) bool { return p.Name == model.AlertNameLabel }); i > 0 {
		first := pairs[i]
		copy(pairs[1:], pairs[:i])
		pairs[0] = first
	}
	return pairs
}

// Remove returns all but those with the names.
func (kv KV) Remove(names []string) KV {
	left := maps.Clone(kv)
	for _, name := range names {
		delete(left, name)
	}
	return left
}

// Names returns the names in the order of SortedPairs.
func (kv KV) Names() []string { return kv.SortedPairs().Names() }

// Values returns the values in the order of SortedPairs.
func (kv KV) Values() []string { return kv.SortedPairs().Values() }

// Names returns the names.
func (p Pairs) Names() []string {
	names := make([]string, len(p))
	for i, one := range p {
		names[i] = one.Name
	}
	return names
}

// Values returns the values.
func (p Pairs) Values() []string {
	values := make([]string, len(p))
	for i, one := range p {
		values[i] = one.Value
	}
	return values
}

// String returns "name=value, …".
func (p Pairs) String() string {
	texts := make([]string, len(p))
	for i, one := range p {
		texts[i] = one.Name + "=" + one.Value
	}
	return strings.Join(texts, ", ")
}

// newMessage returns what is sent about an alert: a group of its own, as with Alertmanager's group_by: ['...'].
func newMessage(n notification.Notification, external string) message {
	labels, status := make(model.LabelSet, len(n.Labels)), firing
	for name, value := range n.Labels {
		labels[model.LabelName(name)] = model.LabelValue(value)
	}
	if !n.Fires() {
		status = resolved
	}
	own, notes := filled(n.Labels), filled(n.Annotations)
	return message{
		Version: "4", GroupKey: "{}:" + labels.String(), Status: status, Receiver: "raftmetrics",
		GroupLabels: own, CommonLabels: own, CommonAnnotations: notes, ExternalURL: external,
		Alerts: Alerts{{
			Status: status, Labels: own, Annotations: notes, StartsAt: n.Fired, EndsAt: n.Ended, GeneratorURL: n.Source, Fingerprint: labels.Fingerprint().String(),
		}},
	}
}

// filled returns an empty KV rather than none, which would be null.
func filled(kv map[string]string) KV {
	if kv == nil {
		return KV{}
	}
	return kv
}
