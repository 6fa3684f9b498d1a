package ruleengine

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/timestamp"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/template"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
)

const (
	// variables are the definitions that Prometheus prepends to each template.
	variables = "{{$labels := .Labels}}{{$externalLabels := .ExternalLabels}}" +
		"{{$externalURL := .ExternalURL}}{{$value := .Value}}"
	// errorBytesMax bounds the error that replaces a template's output.
	errorBytesMax = 1 << 10
	// alertBytesFree is how much expanded text each alert may have, regardless of other alerts.
	alertBytesFree = 2 << 10
	// TextMemoryMin is the minimum budget, shared by all rules, for text beyond that.
	TextMemoryMin = 64 << 20
	// usageGracePeriod is how long a rule's text stays accounted after its next evaluation was due. After that, the
	// rule may have been removed.
	usageGracePeriod = time.Minute
)

var errTextMemory = errors.New("the labels and annotations of all alerts take too much memory; shorten them")

// templates expands the templates of one evaluation of an alerting rule.
type templates struct {
	engine         *Engine
	rule           *rule.Rule
	at             time.Time
	externalLabels map[string]string
	instrumented   map[string]string // keyed by the original template
}

// expander returns a function that expands the templates of one alert. As in Prometheus, the error of a template
// becomes its output.
func (t *templates) expander(ctx context.Context, f promql.Sample) func(string) string {
	address := ""
	if t.engine.config.ExternalURL != nil {
		address = t.engine.config.ExternalURL.String()
	}
	data := template.AlertTemplateData(f.Metric.Map(), t.externalLabels, address, f)
	free := alertBytesFree
	return func(text string) string {
		if !strings.Contains(text, "{{") {
			return text
		}
		expanded, err := t.expand(ctx, text, data)
		if err == nil && len(expanded) > free {
			err = t.engine.textBudget.take(t.rule, len(expanded)-free)
		}
		if err != nil {
			reason := err.Error()
			return "<error expanding template: " + strings.ToValidUTF8(reason[:min(len(reason), errorBytesMax)],
				"") + ">"
		}
		free = max(0, free-len(expanded))
		return expanded
	}
}

// expand expands a template within a budget.
func (t *templates) expand(ctx context.Context, text string, data any) (string, error) {
	name := "__alert_" + t.rule.Alert
	run := func(source string) (string, error) {
		b := &budget{ctx: ctx, actions: strings.Count(text, "{{")}
		expander := template.NewTemplateExpander(ctx, source, name, data, model.Time(timestamp.FromTime(t.at)),
			b.query(t.engine.config.Querier.Vector), t.engine.config.ExternalURL, nil)
		expander.Funcs(b.funcs())
		return expander.Expand()
	}
	source, known := t.instrumented[text]
	if !known {
		var err error
		if source, err = instrument(name, variables+text); err != nil {
			return "", err
		}
		t.instrumented[text] = source
	}
	expanded, err := run(source)
	switch {
	case errors.Is(err, errBudget):
		return "", errBudget
	case err != nil && ctx.Err() == nil && !mayQuery(text):
		// The original fails at the same point, and its error has a position that the author recognizes.
		return run(variables + text)
	}
	return expanded, err
}

// textMemory bounds the expanded templates of the alerts of all rules. It is safe for concurrent use.
type textMemory struct {
	bytesMax int
	mu       struct {
		sync.Mutex
		used   int
		byRule map[*rule.Rule]textUsage
	}
}

type textUsage struct {
	bytes   int
	expires time.Time
}

// begin releases the memory of a rule's previous evaluation, and any that has expired. The returned function ends the
// evaluation.
func (m *textMemory) begin(r *rule.Rule, interval time.Duration) (end func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	for other, usage := range m.mu.byRule {
		if other == r || !usage.expires.IsZero() && now.After(usage.expires) {
			m.mu.used -= usage.bytes
			delete(m.mu.byRule, other)
		}
	}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		if usage, ok := m.mu.byRule[r]; ok {
			m.mu.byRule[r] = textUsage{bytes: usage.bytes, expires: time.Now().Add(interval + usageGracePeriod)}
		}
	}
}

// take charges bytes to a rule, or returns errTextMemory.
func (m *textMemory) take(r *rule.Rule, bytes int) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.used+bytes > m.bytesMax {
		return errTextMemory
	}
	if m.mu.byRule == nil {
		m.mu.byRule = map[*rule.Rule]textUsage{}
	}
	m.mu.used += bytes
	m.mu.byRule[r] = textUsage{bytes: m.mu.byRule[r].bytes + bytes}
	return nil
}
