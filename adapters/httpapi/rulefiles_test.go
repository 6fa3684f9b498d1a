package httpapi

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/rulegroups"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// oneFile stores only the latest rule file.
type oneFile struct {
	inbound.Rules
	file inbound.RuleFile
}

var errNoFile = fault.New(fault.NotFound, "document_unknown", "there is no such file")

func (o *oneFile) Files(context.Context) ([]inbound.RuleFile, error) {
	if o.file.Name == "" {
		return nil, nil
	}
	return []inbound.RuleFile{o.file}, nil
}

func (o *oneFile) File(_ context.Context, name string) (inbound.RuleFile, error) {
	if name != o.file.Name {
		return inbound.RuleFile{}, errNoFile
	}
	return o.file, nil
}

func (o *oneFile) SetFile(_ context.Context, name string, text []byte) (f inbound.RuleFile, added bool, err error) {
	if !strings.HasPrefix(string(text), "groups:") {
		return f, false, fault.New(fault.Invalid, "invalid_rules", "line 1 is wrong")
	}
	added = name != o.file.Name
	o.file = inbound.RuleFile{Name: name, Text: text, Groups: []rule.Group{
		{Name: "a", Interval: 1500 * time.Millisecond, Rules: make([]rule.Rule, 2)},
	}}
	return o.file, added, nil
}

func (o *oneFile) RemoveFile(_ context.Context, name string) error {
	if name != o.file.Name {
		return errNoFile
	}
	o.file = inbound.RuleFile{}
	return nil
}

func (o *oneFile) EditRule(_ context.Context, _ string, edit rule.Edit) error {
	text, err := rulegroups.Apply(o.file.Text, edit)
	if err == nil {
		o.file.Text = text
	}
	return err
}

func (o *oneFile) Backfill(ctx context.Context, req inbound.BackfillRequest) (inbound.BackfillReply, error) {
	_, done := req.Watch(ctx, req.From, req.To)
	if req.Overwrite == 0 {
		return inbound.BackfillReply{}, done(fault.New(fault.Conflict, "samples_of_others", "there are others").
			WithDetail("samples", 7))
	}
	series, err := metric.ParseSeriesKey(`r{c="a"}`)
	return inbound.BackfillReply{
		Samples: 3, Complete: req.Group != "", Next: req.From + 1e6,
		Later:    []inbound.BackfillStart{{Group: "a", Record: "r", From: req.To}},
		Leftover: []inbound.Leftover{{Series: series, Samples: 2, From: req.From, To: req.To}},
	}, done(err)
}

func TestGoldenRuleFiles(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	f := func(method, path, body string) {
		r := request(method, path, body)
		tr.add(r, strings.TrimSpace(body), rg.do(r))
	}
	f("GET", "/rules", "")
	f("PUT", "/rules/a%2Fb", "groups: []\n")
	f("PUT", "/rules/a%2Fb", "groups: [] # the same\n")
	f("GET", "/rules", "")
	f("GET", "/rules/a%2Fb", "")
	f("PUT", "/rules/a%2Fb", "group: []")
	f("PUT", "/rules/a%2Fb?timeout=x", "groups: []")
	f("GET", "/rules/a", "")
	f("POST", "/rules/a%2Fb/evaluate?from=2025-01-01&to=2025-01-02", "")
	f("POST", "/rules/a%2Fb/evaluate?from=2025-01-01&to=2025-01-02&overwrite=7", "")
	f("POST", "/rules/a%2Fb/evaluate?from=2025-01-01&to=2025-01-02&overwrite=7&group=a", "")
	f("POST", "/rules/a%2Fb/evaluate?to=2025-01-02", "")
	f("PUT", "/rules/a%2Fb", "groups: [{name: a, query_offset: 1m, limit: 3, labels: {team: web}}]")
	f("POST", "/rules/a%2Fb/edit", `{"group":"a","new":{"alert":"A","expr":"up","for":"90s","labels":{"x":"1"}}}`)
	f("POST", "/rules/a%2Fb/edit", `{"group":"b","interval":"15s","new":{"record":"r","expr":"up"}}`)
	f("GET", "/rules/a%2Fb/groups", "")
	f("GET", "/rules/a/groups", "")
	f("POST", "/rules/a%2Fb/edit", `{"group":"a","old":{"alert":"A","expr":"up"}}`)
	f("POST", "/rules/a%2Fb/edit", `{"group":"a","new":{"alert":"A","expr":"up","for":"5 min"}}`)
	f("POST", "/rules/a%2Fb/edit", `{"group":"a","new":{"alert":"A","query":"up"}}`)
	f("POST", "/rules/a%2Fb/edit", `{"group":"a"}`)
	f("POST", "/rules/a%2Fb/edit", `{"new":{"alert":"A","expr":"up"}}`)
	f("DELETE", "/rules/a%2Fb", "")
	f("DELETE", "/rules/a%2Fb", "")
	f("PUT", "/rules/", "groups: []")
	golden(t, "rulefiles.txt", tr.String())
	if w := rg.do(request("PUT", "/rules/a", "groups:"+strings.Repeat(" ", rulegroups.FileBytesMax))); w.Code != 413 {
		t.Errorf("a long body: %d %s", w.Code, w.Body)
	}
}
