package webhook

import (
	"bytes"
	"errors"
	"fmt"
	htmltemplate "html/template"
	texttemplate "text/template"
	"time"

	"github.com/prometheus/alertmanager/template"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// bodyBytesMax bounds the output of a template.
const bodyBytesMax = 1 << 20

// bodyTemplate is a parsed ALERT_WEBHOOK_TEMPLATE.
type bodyTemplate struct {
	text    *texttemplate.Template
	warning error // what went wrong with the sample alert
}

// parseTemplate parses text with Alertmanager's functions and built-in templates, and tries it on a sample alert.
func parseTemplate(text, externalURL string) (*bodyTemplate, error) {
	// Alertmanager's ExecuteTextString parses on each call and has no limit on its output, so use the set behind it.
	var builtIn *texttemplate.Template
	_, err := template.FromGlobs(nil, func(set *texttemplate.Template, _ *htmltemplate.Template) { builtIn = set })
	if err != nil {
		return nil, fmt.Errorf("load the built-in templates: %w", err)
	}
	parsed, err := builtIn.New("webhook").Parse(text)
	if err != nil {
		return nil, fault.New(fault.Invalid, "invalid_template", "the template cannot be used: "+err.Error())
	}
	t := &bodyTemplate{text: parsed}
	t.warning = t.trySample(externalURL)
	return t, nil
}

// trySample renders a sample alert, firing and resolved. Rendering nothing for the latter is how to omit resolutions.
func (t *bodyTemplate) trySample(externalURL string) error {
	sample := notification.Notification{
		Labels: map[string]string{
			"alertname": "Sample", "severity": "critical", "job": "job", "instance": "host:9100",
		},
		Annotations: map[string]string{"summary": "summary", "description": "description"},
		Fired:       time.Now(), Source: externalURL,
	}
	if _, err := t.render(newMessage(sample, externalURL)); err != nil {
		return err
	}
	sample.Ended = sample.Fired
	if _, err := t.render(newMessage(sample, externalURL)); !errors.Is(err, outbound.ErrEmptyNotification) {
		return err
	}
	return nil
}

// render returns the body for a message. A failure is transient, since somebody may fix the file.
func (t *bodyTemplate) render(m message) ([]byte, error) {
	var out limitedBuffer
	if err := t.text.Execute(&out, m); err != nil {
		return nil, fault.New(fault.Unavailable, "template_failed", "the webhook's template fails: "+err.Error())
	}
	if len(bytes.TrimSpace(out)) == 0 {
		return nil, outbound.ErrEmptyNotification
	}
	return out, nil
}

// limitedBuffer holds at most bodyBytesMax bytes.
type limitedBuffer []byte

// Write implements io.Writer.
func (b *limitedBuffer) Write(p []byte) (int, error) {
	if len(*b)+len(p) > bodyBytesMax {
		return 0, errors.New("the message is longer than 1 MiB")
	}
	*b = append(*b, p...)
	return len(p), nil
}
