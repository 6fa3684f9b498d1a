package decoders

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/raftmetrics/raftmetrics/adapters/format/remotewrite"
	"github.com/raftmetrics/raftmetrics/adapters/format/rulegroups"
	"github.com/raftmetrics/raftmetrics/tests/support/mutate"
)

// field returns a length-delimited field of a protobuf message.
func field(number protowire.Number, content string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), content))
}

// many returns 4 MiB of an item.
func many(item string) string { return strings.Repeat(item, (4<<20)/len(item)) }

func numbered(format string, count int) string {
	var text strings.Builder
	for i := range count {
		_, _ = fmt.Fprintf(&text, format, i)
	}
	return text.String()
}

func TestOversizedInputIsRejectedCheaply(t *testing.T) {
	const allocatedMax = 48 << 20
	f := func(name string, decode decoder, text, want string) {
		t.Helper()
		var err error
		input := []byte(text)
		got := mutate.Allocated(func() { err = decode(input) })
		if err == nil || !strings.Contains(err.Error(), want) || got > allocatedMax {
			t.Errorf("%s: %.300v after %d MiB, want %q within %d", name, err, got>>20, want, allocatedMax>>20)
		}
	}
	f("JSON tags", objects(), `{"metric_name":"m","value":1,"tags":{`+many(`"a":"",`)+`"b":""}}`, "tags")
	f("line protocol tags", lines(), "m"+many(",a=b")+" value=1", "tags")

	one := remoteWrite(remotewrite.Version1)
	name := field(1, field(1, "__name__")+field(2, "m"))
	f("labels", one, field(1, name+many(field(1, field(2, "v")))+field(2, "")), "labels")
	f("buckets", one, field(1, name+field(4, field(12, many("\x02")))), "too large")
	f("spans", one, field(1, name+field(4, many(field(11, "")))), "too large")
	f("exemplar labels", one, field(1, name+field(3, many(field(1, "")))), "too large")

	two := remoteWrite(remotewrite.Version2)
	symbols := field(4, "") + field(4, "__name__") + field(4, "m")
	f("references", two, symbols+field(5, field(1, many("\x00"))+field(2, "")), "labels")
	f("exemplar references", two, symbols+field(5, field(1, "\x01\x02")+field(4, field(1, many("\x00")))), "too large")

	for kind, decode := range map[string]decoder{"file": ruleFile, "group": rulerGroup, "config": prometheusFile} {
		f(kind+": flow list", decode, "rules: ["+many("{},")+"]", "split it")
		f(kind+": block list", decode, "rules:\n"+many("-\n"), "split it")
		f(kind+": documents", decode, many("---\n"), "split it")
		f(kind+": comments", decode, many("#\n\n"), "split it")
		f(kind+": keys", decode, numbered("k%d: v\n", 11_000), "too many keys")
		f(kind+": equal keys", decode, strings.Repeat("name: v\n", 5000), "already defined")
		f(kind+": cycle", decode, "rules: &a [*a]", "aliases")
		f(kind+": aliases", decode, "[&a "+strings.Repeat("x", 1<<16)+strings.Repeat(", *a", 1000)+"]", "aliases")
	}
	f("empty rules", rulerGroup, "rules: ["+strings.Repeat("{},", rulegroups.RulesMax+1)+"]", "list items")
	f("empty lines", rulerGroup, "@"+many("\n"), "cannot start any token")
	f("group labels", ruleFile, "groups: [{name: g, labels: {"+numbered("k%d: v,", 1000)+"}, rules: ["+
		strings.Repeat("{record: r, expr: m},", 2000)+"]}]", "labels of its group")
}

func TestLargeRuleFileIsAccepted(t *testing.T) {
	const rule = `
  - alert: Errors%d
    expr: sum by (job, pod) (rate(errors_total{job="api-server", code=~"5.."}[5m])) > job:errors:max
    for: 10m
    labels: {severity: page, team: web}
    annotations:
      summary: "{{ $labels.pod }} of {{ $labels.job }} fails, at {{ $value }} a second"
      runbook_url: https://example.org/run-books/errors`
	if err := rulegroups.CheckSize([]byte("groups:\n- name: g\n  rules:" + numbered(rule, 15_000))); err != nil {
		t.Error(err)
	}
}
