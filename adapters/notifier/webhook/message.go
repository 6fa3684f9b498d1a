package webhook

import (
	"github.com/prometheus/alertmanager/template"
	"github.com/prometheus/common/model"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
)

// message is the body of Alertmanager's webhooks, and the data of templates. It has all fields of template.Data, but
// does not embed that: the JSON must not change when Alertmanager adds one.
type message struct {
	Version            string          `json:"version"`
	GroupKey           string          `json:"groupKey"`
	TruncatedAlerts    int             `json:"truncatedAlerts"`
	Status             string          `json:"status"`
	Receiver           string          `json:"receiver"`
	GroupLabels        template.KV     `json:"groupLabels"`
	CommonLabels       template.KV     `json:"commonLabels"`
	CommonAnnotations  template.KV     `json:"commonAnnotations"`
	ExternalURL        string          `json:"externalURL"`
	Alerts             template.Alerts `json:"alerts"`
	NotificationReason string          `json:"-"`
	RouteLabels        template.KV     `json:"-"`
}

// newMessage returns the message about an alert, which is a group of its own, as with Alertmanager's group_by: ['...'].
func newMessage(n notification.Notification, externalURL string) message {
	set := make(model.LabelSet, len(n.Labels))
	for name, value := range n.Labels {
		set[model.LabelName(name)] = model.LabelValue(value)
	}
	status, reason := string(model.AlertFiring), "first notification"
	if !n.Fires() {
		status, reason = string(model.AlertResolved), "all alerts resolved"
	}
	labels, annotations := nonNil(n.Labels), nonNil(n.Annotations)
	return message{
		Version: "4", GroupKey: "{}:" + set.String(), Status: status, Receiver: "raftmetrics",
		NotificationReason: reason,
		GroupLabels:        labels, CommonLabels: labels, CommonAnnotations: annotations, ExternalURL: externalURL,
		Alerts: template.Alerts{{
			Status: status, Labels: labels, Annotations: annotations, StartsAt: n.Fired, EndsAt: n.Ended,
			GeneratorURL: n.Source, Fingerprint: set.Fingerprint().String(),
		}},
	}
}

// nonNil returns kv such that its JSON is never null.
func nonNil(kv map[string]string) template.KV {
	if kv == nil {
		return template.KV{}
	}
	return kv
}
