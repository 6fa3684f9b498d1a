import assert from "node:assert/strict";
import test from "node:test";

import { unitOf } from "../../../adapters/httpapi/console/static/base/unit.js";
import { detachChart } from "../../../adapters/httpapi/console/static/dashboards/allvalues.js";
import { all, valuesOf } from "../../../adapters/httpapi/console/static/dashboards/choices.js";
import { fillChart } from "../../../adapters/httpapi/console/static/query/fillchart.js";
import { address, read } from "../../../adapters/httpapi/console/static/query/query.js";
import { textOf, tokenizeSQL } from "../../../adapters/httpapi/console/static/query/sqllexer.js";
import { requestOf } from "../../../adapters/httpapi/console/static/query/sqlvariables.js";
import { translation } from "../../../adapters/httpapi/console/static/query/translate.js";
import { seeded } from "./random.mjs";

const asIs = (text) => text;

// sent returns the statement and the parameters that the node gets, after a detour through a link to Explore.
function sent(sql, variables) {
  const filled = fillChart({ ...read("mode=sql"), sql }, new Map(Object.entries(variables)));
  const body = requestOf(read(address(filled).split("?")[1]), { inSQL: asIs, inPromQL: asIs });
  return typeof body === "string" ? [body] : [body.statement, ...body.parameters];
}

function importedAll(more) {
  const offer = { choices: ["a", "b"].map((value) => ({ value, text: value })), picked: [all] };
  return valuesOf({ name: "c", label: "c", match: "", kind: "label_values", has_all: true, ...more }, offer, new Map());
}

test("variables become parameters", () => {
  const f = (sql, c, ...want) => assert.deepEqual(sent(sql, { c, from: ["x"] }), want);
  f("WHERE $filter(c, $c)", [], "WHERE true");
  f("WHERE NOT $filter(s.c , ${c})", ["a", "b"], "WHERE NOT (s.c = ANY($1))", ["a", "b"]);
  f("$filter(nullif(c, 'a') || 'b', $from)", [], "((nullif(c, 'a') || 'b') = ANY($1))", ["x"]);
  f("aggregate('m', $filter(c, $c), top := 1)", [], "aggregate('m' , top := 1)");
  f(`aggregate('m', $filter("a b", $c))`, ["a"], `aggregate('m', "tag.a b" := $1)`, ["a"]);
  f("LIMIT $c", ["5"], "LIMIT $1", "5");
  f("time > $from AND origin = ${from}", [], "time > $from AND origin = $1", "x");
  f(`FROM $promql('m{c="\${c:optional}"}', $to)`, [], "FROM promql($1, $to)", 'm{c=~".*"}');
  const inert = `SELECT '$cost', "$c", a$c, $$it's$$, E'\\'' -- $c\n/* /* '$c' */ $c */`;
  f(inert, ["a"], inert);
});

test("All of an imported variable restricts, unless the variable offers every value of its label", () => {
  const f = (variable, filters, sql, promql) => {
    const chosen = new Map([["c", importedAll(variable)]]);
    assert.deepEqual(fillChart(read("metric=m&filter=c=$c"), chosen).filters, filters);
    assert.deepEqual(sent("$filter(c, $c)", { c: chosen.get("c") }), sql);
    assert.equal(detachChart(read('mode=promql&promql=m{c="${c:optional}"}'), chosen).promql, promql);
  };
  const listed = ["(c = ANY($1))", ["a", "b"]];
  f({}, [], ["true"], 'm{c=~".*"}');
  f({ match: "m" }, ["c=~(a|b)"], listed, 'm{c=~".+"}');
  f({ kind: "list" }, ["c=~(a|b)"], listed, 'm{c=~"(?:a|b)"}');
  f({ all_value: "a.*" }, ["c=~a.*"], ["regexp_full_match(coalesce(c, ''), $1)", "a.*"], 'm{c=~"a.*"}');
});

test("All drops only a filter that is exactly tag=$variable", () => {
  const chart = fillChart(read("agg=share&part=c=$c&filter=c=$c&filter=c=~.%2B&filter=d=x$c&filter=e=~$c&filter=f=$f"),
    new Map([["c", []]]));
  assert.deepEqual([chart.part, ...chart.filters], ["c=~.+", "c=~.+", "d=~x.+", "e=~.+", "f=$f"]);
});

test("the form behind PromQL or SQL leaves its dashboard with the chosen values", () => {
  const f = (filter, c, ...want) => {
    for (const text of ["mode=sql&sql=SELECT 1", "mode=promql&promql=m"]) {
      const { metric, filters } = detachChart(read(`${text}&metric=m&filter=${filter}`), new Map([["c", c]]));
      assert.deepEqual([metric, ...filters], want);
    }
  };
  f("c=$c", ["a"], "m", "c=a");
  f("c=$c", [], "m");
  f("c!=$c", ["a", "b"], "");
});

test("a share stays a percentage in PromQL and SQL, until an edit computes another number", () => {
  for (const mode of ["promql", "sql"]) {
    for (const form of ["agg=share&part=d=~(x|y)&view=stat", "agg=share&part=d=x&by=c", "agg=share_of_sum&by=c"]) {
      const query = { ...read(`metric=m&filter=c=$c&${form}`), variables: ["c"] };
      const text = translation(query, mode);
      const unitOfText = (edited) => unitOf(fillChart({ ...query, mode, [mode]: edited }, new Map([["c", ["a"]]])));
      assert.equal(unitOfText(text), "ratio", text);
      assert.equal(unitOfText(mode === "sql" ? text.replace("share", "100 * share") : `${text} * sum(m)`), "number");
    }
  }
});

test("what would give a wrong number is rejected with the right spelling", () => {
  const f = (sql, advice, c = []) => assert.throws(() => sent(sql, { c }), ({ message }) => message.includes(advice));
  f("WHERE a AND country = '$c'", "Write $filter(country, $c) in place of the comparison");
  f("WHERE s.country='${c}'", "$filter(");
  f(`aggregate('m', "tag.country" := '$c')`, "Write $filter(country, $c) in place of the argument");
  f(`FROM promql('m{c="$c"}', $to)`, "Write $promql(…)");
  f("regexp_full_match(coalesce(c, ''), '$c.*')", "Write (${c:pattern} || '.*')");
  f("c IS DISTINCT FROM '$c'", "Write $c in place");
  f("c = $$$c$$", "$c is only text");
  f("c = $c", "needs a single value");
  f("$filter(c)", "takes a column and a variable");
  f("$filter(c, $d)", "no variable $d");
  f("$filter(c, $c)", "unreachable", Object.assign([], { failure: new Error("unreachable") }));
});

test("no value changes the statement", (t) => {
  const { random, any } = seeded(t);
  const text = (...pieces) => Array.from({ length: 1 + random(8) }, () => any(...pieces)).join("");
  const marks = ["'", '"', "\\", "$", "$$", "--", "/*", "*/", "\n", "(", ")", ",", "E", " ", "$1", "$from"];
  const statementOf = (sql, value) => {
    try {
      return sent(sql, { c: [value] })[0];
    } catch (failure) {
      assert.equal(failure.name, "Error", sql);
      return failure.message;
    }
  };
  for (let i = 0; i < 3000; i++) {
    const sql = text(...marks, "$c", "$filter(c, $c)", "$filter(", "aggregate('m', ", `$promql('m{c="$c"}')`);
    assert.equal(textOf(tokenizeSQL(sql)), sql);
    assert.equal(statementOf(sql, text(...marks, "$c", "$promql('")), statementOf(sql, "a"), sql);
  }
});
