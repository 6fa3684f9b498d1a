import assert from "node:assert/strict";
import test from "node:test";

import { all, dependentsOf, pick, valuesOf } from "../../../adapters/httpapi/console/static/dashboards/choices.js";
import { extract } from "../../../adapters/httpapi/console/static/dashboards/extract.js";
import { Layout } from "../../../adapters/httpapi/console/static/chart/layout.js";
import { tokenize } from "../../../adapters/httpapi/console/static/promql/lexer.js";
import { mapperOf } from "../../../adapters/httpapi/console/static/query/mappings.js";
import { merged } from "../../../adapters/httpapi/console/static/query/merge.js";
import { reduced } from "../../../adapters/httpapi/console/static/query/reduce.js";
import { withUnit } from "../../../adapters/httpapi/console/static/base/unit.js";
import { fillPromQL } from "../../../adapters/httpapi/console/static/query/variables.js";
import { seeded } from "./random.mjs";

function fill(template, variable, wanted = [], values = ["a.1", "b"]) {
  const choices = values.map((value) => ({ value, text: value }));
  const offer = { choices, picked: pick(variable, choices, wanted) };
  return fillPromQL(template, new Map([["v", valuesOf(variable, offer, new Map(), { from: 0, to: 3600e3 })]]));
}

test("variables are filled as Grafana documents", () => {
  const f = (want, ...input) => assert.equal(fill(`m{l=~"$v"}`, ...input), `m{l=~${JSON.stringify(want)}}`);
  f("a.1", {});
  f("b", { default: ["b"] });
  f("a.1", { default: ["the author's host"] });
  f("retired", {}, ["retired"]);
  f("", {}, [], []);
  f("a\\.1", { multiple: true });
  f("(a\\.1|b)", { multiple: true }, ["a.1", "b"]);
  f("(a\\.1|b)", { has_all: true });
  f("\\w*", { has_all: true, all_value: "\\w*" });
  f("", { has_all: true }, [], []);
  assert.equal(fill('m{l=~"${v:pipe}"}', { has_all: true }), `m{l=~"a.1|b"}`);
  assert.equal(fill('m{l=~"${v:regex}"}', {}), `m{l=~"a\\\\.1"}`);
  assert.equal(fill("sum by (${v:csv}) (m)", { has_all: true }, [], ["a", "b"]), "sum by (a,b) (m)");
  assert.equal(fill("m[$v]", { auto_steps: 30 }, ["$__auto"]), "m[2m]");
  assert.equal(fill("m[$v]", { auto_steps: 30, auto_min: "3m" }, ["$__auto"]), "m[3m]");
});

test("no value ends its string", (t) => {
  const { random, any } = seeded(t);
  const text = () => Array.from({ length: random(6) }, () => any(...`"'\`\\}\n#$v|`)).join("");
  const kinds = (promql) => tokenize(promql).map(({ kind }) => kind);
  for (let i = 0; i < 2000; i++) {
    const quote = any(...`"'\``);
    const format = any("", ":raw", ":pipe", ":regex", ":csv", ":text");
    const template = `m{l${any("=", "=~", "!=")}${quote}\${v${format}}${quote}} + n`;
    const variable = { multiple: any(true, false), has_all: any(true, false), all_value: any("", text()) };
    const filled = fill(template, variable, any([], [all], [text(), text()]), [text(), text()]);
    assert.deepEqual(kinds(filled), kinds(template), filled);
  }
  assert.throws(() => fill(`m{l="\\$v"}`, {}, [`"} or n #`]), /backslash/);
  assert.throws(() => fill("m[${v:raw}]", {}, ["1m] or n[1m"]), /outside quotes/);
});

test("a choice resets the variables that depend on it", () => {
  const variables = [{ name: "a" }, { name: "b", match: `m{a="$a"}` }, { name: "c", regex: "${b}" }, { name: "d" }];
  assert.deepEqual(dependentsOf("a", variables), ["b", "c"]);
});

test("a regular expression filters and extracts", () => {
  const f = (regex) => extract(regex, ["web:80", "web:81", "db:5"]).map(({ text, value }) => `${text}=${value}`).join();
  assert.equal(f("/db/"), "db:5=db:5");
  assert.equal(f("db"), "");
  assert.equal(f("/(.*):/"), "web=web,db=db");
  assert.equal(f("/(?<text>[a-z]+)|:(?<value>.*)/g"), "web=80,web=81,db=5");
});

test("reducers skip NaN, and date an old value", () => {
  const points = [NaN, 4, 1, 7, NaN].map((value, time) => ({ value, time }));
  const f = (reduce, want) => assert.deepEqual(reduced(points, { mode: "promql", view: "stat", reduce }, 4), want);
  f("last", { value: NaN });
  f("last_number", { value: 7, asOf: 3 });
  f("first_number", { value: 4 });
  f("mean", { value: 4 });
  f("min", { value: 1 });
  f("max", { value: 7 });
});

test("the first mapping counts", () => {
  const mapped = mapperOf(`[{"from":0,"to":0,"text":"Off"},{"to":5,"text":"Low"},{"special":"nan","text":"?"}]`);
  assert.deepEqual([0, 5, 6, NaN].map((value) => mapped(value).text), ["Off", "Low", undefined, "?"]);
});

test("imported units", () => {
  assert.equal(withUnit(2.5e9, "si:Hz"), "2.5 GHz");
  assert.equal(withUnit(12, "si:b/s"), "12 b/s");
  assert.equal(withUnit(12000, "suffix:req/s"), "12k req/s");
  assert.equal(withUnit(1500, "1e-6*seconds"), "1.5 ms");
  assert.equal(withUnit(16384, "1048576*bytes"), "16 GiB");
});

test("a limit stays out of its stack, and mirrored lines stack downward", () => {
  const lines = [{ unstacked: true }, {}, {}, { mirrored: true }, { mirrored: true }]
    .map((line, query) => ({ ...line, query, name: "", unit: "bytes", step: 1, values: [3] }));
  const layout = new Layout([0], lines, { stacked: true });
  assert.deepEqual(lines.flatMap((line) => layout.tipsOf(line)), [3, 3, 6, -3, -6]);
  const parts = [[300, null], [null, 900]]
    .map((values, query) => ({ query, name: "", unit: "percent", step: 1000, reach: 1000, values }));
  const shares = new Layout([0, 1], parts, { stacked: true, shares: true });
  assert.deepEqual(parts.flatMap((line) => shares.tipsOf(line)), [25, 25, 100, 100]);
});

test("a merge joins by the labels that all queries have", () => {
  const cells = [
    [0, { host: "a", os: "x" }], [0, { host: "b", os: "y" }],
    [1, { host: "a", disk: "1" }], [1, { host: "a", disk: "2" }], [1, { host: "c", disk: "1" }],
    [2, { host: "a", disk: "2" }], [2, { host: "b" }],
  ].map(([query, labels]) => ({ query, labels }));
  assert.deepEqual(merged(cells).map(({ query, labels }) => `${Object.values(labels).join("")}:${query}`),
    ["ax1:0", "ax1:1", "ax2:0", "ax2:1", "ax2:2", "by:0", "by:2", "c1:1"]);
});
