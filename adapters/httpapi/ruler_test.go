package httpapi

import (
	"context"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/inboundmock"
)

// TestGoldenRuler sends the requests of Grafana, which adds the parameter subtype, and of mimirtool.
func TestGoldenRuler(t *testing.T) {
	rg := newRig(t, nil)
	rules := inboundmock.NewMockRules(gomock.NewController(t))
	rg.rules.Rules = rules
	rg.rules.Report.Groups = []rule.GroupStatus{
		{Group: rule.Group{File: "api/team/a", Name: "a b"}, Rules: []rule.Status{{Rule: rule.Rule{Record: "r"}}}},
		{Group: rule.Group{File: "rules.yml", Name: "disk"}, Rules: []rule.Status{{Rule: rule.Rule{Record: "r"}}}},
	}
	file := inbound.RuleFile{
		Name: "team/a",
		Text: []byte("groups: [{name: a b, interval: 30s, rules: [{alert: Hot, expr: t > 30, for: 5m}]}]"),
	}
	expect := rules.EXPECT()
	expect.Files(gomock.Any()).Return(nil, nil)
	expect.Files(gomock.Any()).Return([]inbound.RuleFile{file}, nil)
	expect.File(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, name string) (inbound.RuleFile, error) {
			if name != file.Name {
				return inbound.RuleFile{}, errNoFile
			}
			return file, nil
		})
	expect.SetGroup(gomock.Any(), "team/a", []byte("name: a b")).Return("a b", nil)
	expect.SetGroup(gomock.Any(), "a+b%", []byte("wrong")).
		Return("", fault.New(fault.Invalid, "invalid_rules", "wrong"))
	expect.RemoveGroup(gomock.Any(), "team/a", "a b")
	expect.RemoveGroup(gomock.Any(), "team/a", "..").Return(rule.ErrNoGroup)
	expect.RemoveFile(gomock.Any(), "team/a")
	expect.RemoveFile(gomock.Any(), "none").Return(errNoFile)
	var tr transcript
	f := func(method, path, body string) {
		r := request(method, mimirPrefix+path, body, "Authorization", basic(token))
		tr.add(request(method, path, ""), body, rg.do(r))
	}
	f("GET", "/config/v1/rules/test/test?subtype=mimir", "")
	f("GET", "/config/v1/rules", "")
	f("POST", "/config/v1/rules/team%2Fa?subtype=mimir&namespace=team%2Fa", "name: a b")
	f("POST", "/config/v1/rules/a+b%25", "wrong")
	f("GET", "/config/v1/rules", "")
	f("GET", "/config/v1/rules/team%2Fa", "")
	f("GET", "/config/v1/rules/none", "")
	f("GET", "/config/v1/rules/team%2Fa/a%20b", "")
	f("DELETE", "/config/v1/rules/team%2Fa/a%20b", "")
	f("DELETE", "/config/v1/rules/team%2Fa/..", "")
	f("DELETE", "/config/v1/rules/team%2Fa", "")
	f("DELETE", "/config/v1/rules/none", "")
	f("GET", "/api/v1/query?query=1&time=1", "")
	for _, target := range []string{"/api/v1/rules?file[]=team/a&file[]=rules.yml", "/cluster"} {
		r := request("GET", mimirPrefix+target, "")
		tr.add(r, "", rg.do(r))
	}
	golden(t, "ruler.txt", tr.String())
}

const mimirPrefix = "/prometheus"
