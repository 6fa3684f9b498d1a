import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";

import { writeCondition } from "../../../adapters/httpapi/console/static/alerts/chartcondition.js";
import { readFilter } from "../../../adapters/httpapi/console/static/promql/filter.js";
import { statLooksFor } from "../../../adapters/httpapi/console/static/query/look.js";
import { problemOf } from "../../../adapters/httpapi/console/static/query/problem.js";
import { read } from "../../../adapters/httpapi/console/static/query/query.js";
import { aggregateParameters } from "../../../adapters/httpapi/console/static/query/request.js";

test("the console has the grammar of the API", () => {
  const lines = readFileSync("../../../adapters/format/condition/testdata/cases.txt", "utf8").split("\n");
  for (const [text, want] of lines.filter((line) => line.includes("\t")).map((line) => line.split("\t"))) {
    const { filter: f, expected } = readFilter(text);
    assert.equal(expected ?? [f.ofValue ? "value" : "tag", f.key, f.comparison, f.value].join("|"), want, text);
  }
});

const queryOf = (search, ...filters) => ({ ...read(`metric=m&${search}`), filters });

test("Where selects the whole of a share, or is rejected", () => {
  const share = "agg=share&part=value>5";
  const selecting = queryOf(share, "a=1", "a=2", "b!=3", "c=~4", "value=6");
  assert.equal(problemOf(selecting), "");
  assert.deepEqual(aggregateParameters(selecting).map((pair) => pair.join(" ")),
    ["where value>5", "tag.a 1", "tag.a 2", "not.b 3", "match.c 4", "tag.value 6"]);
  for (const filters of [["value>1"], ["a!~1"], ["a=~1.*", "a=~.*2"]]) {
    assert.match(problemOf(queryOf(share, ...filters)), /can only be the Part/);
    assert.equal(problemOf(queryOf("agg=count", ...filters)), "");
    assert.deepEqual(aggregateParameters(queryOf("agg=count", ...filters)).at(-1), ["where", filters.at(-1)]);
  }
  assert.match(problemOf(queryOf("agg=series_sum", "value>1")), /cannot compare their values/);
});

test("shares are offered only for numbers that add up", () => {
  const offered = (agg) => statLooksFor([queryOf(`agg=${agg}`)]).includes("shares");
  assert.deepEqual(["sum", "count", "rate", "p95", "avg", "max", "share", "count_distinct"].filter(offered),
    ["sum", "count", "rate"]);
});

test("a rule on too few customers also fires when there are none", () => {
  const expr = 'aggregate(m[1h], "count_distinct", "group_by=plan", "of=customer")';
  const chart = { expr, kind: "totals", unit: "number", step: 5000, total: 3_600_000 };
  const written = (operator) =>
    writeCondition(chart, { expr, operator, threshold: 5 }, { interval: 60_000, pendingFor: 0 }).split(" #")[0];
  const shifted = expr.replace("[1h]", "[1h] offset 1m");
  assert.equal(written(">"), `${shifted} > 5`);
  assert.equal(written("<"), `(${shifted} or 0 * aggregate(m[1d] offset 1m, "count", "group_by=plan")) < 5`);
});
