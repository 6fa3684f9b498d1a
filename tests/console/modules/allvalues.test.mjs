import assert from "node:assert/strict";
import test from "node:test";

import { detachChart } from "../../../adapters/httpapi/console/static/dashboards/allvalues.js";
import { all, valuesOf } from "../../../adapters/httpapi/console/static/dashboards/choices.js";
import { read } from "../../../adapters/httpapi/console/static/query/query.js";
import { seeded } from "./random.mjs";

function detach(promql, more) {
  const offer = { choices: ["a", "b"].map((value) => ({ value, text: value })), picked: [all] };
  const variables = [{ name: "ns", label: "ns", match: "info" }, { name: "pod", label: "pod", match: "info", ...more }];
  const chosen = new Map(variables.map((one) =>
    [one.name, valuesOf({ kind: "label_values", has_all: true, ...one }, offer, new Map())]));
  const query = detachChart({ ...read("mode=promql"), promql }, chosen);
  return [query.promql, query.listed];
}

test("All becomes what its variable offers at any time", () => {
  const f = (promql, variable, want) => assert.deepEqual(detach(promql, variable), [want, ""]);
  const offered = "and on (pod) present_over_time(info[1h])";
  f('info{pod="$pod"}', {}, 'info{pod=~".+"}');
  f('m{pod=~"${pod:regex}"}', { match: "" }, 'm{pod=~".+"}');
  f('m{job="j",pod=~"$pod"}', { match: '{job="j"}' }, 'm{job="j",pod=~".+"}');
  f('m{pod=~"$pod"} offset 1h / 2', {}, `(m{pod=~".+"} offset 1h ${offered}) / 2`);
  f('sum(rate(m{pod=~"$pod"}[5m]))', {}, `sum((rate(m{pod=~".+"}[5m]) ${offered}))`);
  f('timestamp(m{pod=~"$pod"})', {}, `(timestamp(m{pod=~".+"}) ${offered})`);
  f('m{pod=~"$pod"}', { match: 'info{ns=~"$ns"}' }, '(m{pod=~".+"} and on (pod) present_over_time(info{ns=~".+"}[1h]))');
  f('info{pod=~"$pod"}', { regex: "/^web/i" }, 'info{pod=~".*(?i:^web).*", pod!=""}');
  f('m{pod=~"$pod"}', { all_value: "w.*" }, 'm{pod=~"w.*"}');
  f('m{pod=~"$pod"}', { kind: "list" }, 'm{pod=~"(a|b)"}');
});

test("a list that has to stay is named", () => {
  const f = (promql, variable) => assert.deepEqual(detach(promql, variable), [promql.replace("$pod", "(a|b)"), "$pod"]);
  f('m{pod=~"$pod"}', { kind: "query_result" });
  f('m{pod=~"$pod"}', { regex: "/(.*):9100/" });
  f('m{pod=~"$pod"}', { regex: "/^(?!test)/" });
  f('m{pod=~"$pod"}', { match: '{job="j"}' });
  f('m{pod=~"$pod:.*"}');
  f('m{pod!~"$pod"}');
  f('m{other=~"$pod"}');
  f('absent_over_time(m{pod=~"$pod"}[5m])');
});

test("any text keeps its balance of parentheses", (t) => {
  const { random, any } = seeded(t);
  const balance = (text) => text.split("(").length - text.split(")").length;
  for (let i = 0; i < 3000; i++) {
    const promql = Array.from({ length: random(9) }, () =>
      any("m", "{", "}", 'pod=~"$pod"', '{pod="$pod"}', '"$ns"', "=", "rate(", "(", ")", "[5m]", " offset ")).join("");
    assert.equal(balance(detach(promql, { match: any("info", 'info{pod="$pod"}') })[0]), balance(promql), promql);
  }
});
