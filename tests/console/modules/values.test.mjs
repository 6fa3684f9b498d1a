import assert from "node:assert/strict";
import test from "node:test";

import { figuresOf } from "../../../adapters/httpapi/console/static/chart/figures.js";
import { tilesOf } from "../../../adapters/httpapi/console/static/chart/tiles.js";
import { valueText } from "../../../adapters/httpapi/console/static/chart/values.js";
import { arranged, parseColumns } from "../../../adapters/httpapi/console/static/query/columns.js";
import { merged } from "../../../adapters/httpapi/console/static/query/merge.js";
import { read } from "../../../adapters/httpapi/console/static/query/query.js";

test("numbers have separators, and follow decimals", () => {
  const f = (value, unit, decimals, want) => assert.equal(valueText({ value, unit, decimals }), want);
  f(123456789, "number", undefined, "123,456,789");
  f(-1234.56, "number", undefined, "-1,234.56");
  f(5664.1545, "number", undefined, "5,664");
  f(41174 / 3, "number", undefined, "13,725");
  f(1635064.1 + 0.15, "number", undefined, "1,635,064.25");
  f(217.53, "number", 0, "218");
  f(1999.999, "number", 2, "2,000.00");
  f(-0.001, "number", 1, "0.0");
  f(0.0006482, "ratio", undefined, "0.065 %");
  f(0.0002, "percent", undefined, "0.0002 %");
  f(0.99996, "ratio", undefined, "99.996 %");
  f(0.5, "ratio", 1, "50.0 %");
  f(2.5 * 2 ** 30, "bytes", 2, "2.50 GiB");
  f(12345.5, "suffix:rpm", 2, "12,345.50 rpm");
  f(12345.5, "suffix:EUR", undefined, "€12,345.50");
  f(41174 / 3, "suffix:USD", undefined, "$13,724.67");
  f(-3404, "suffix:CHF", undefined, "-3,404.00 CHF");
  f(1234.5, "suffix:GBP", 0, "£1,235");
  f(1234, "suffix:JPY", undefined, "¥1,234");
  f(0.00042, "suffix:USD", undefined, "$0.00042");
  f(0.3 - 0.1 - 0.2, "suffix:EUR", undefined, "€0.00");
  f(940, "1e6*si:b/s", 1, "940.0 Mb/s");
  f(5400, "seconds", 2, "1.50 h");
  f(null, "bytes", 2, "–");
});

const rowsOf = (values, unit = "number") => values.map((value, i) => ({ name: `site-${i}`, value, unit }));

test("a stat shows the odd one of 30 sites, wherever it is", () => {
  const shows = (search, usual, odd) => {
    for (let i = 0; i < 30; i++) {
      const rows = rowsOf(new Array(30).fill(1)).map((row, j) => ({ ...row, ...(i === j ? odd : usual) }));
      const names = tilesOf(rows, read(search)).map(({ name }) => name);
      assert.equal(names.length, 24);
      assert.ok(names.includes(`site-${i}`), `${i}: ${JSON.stringify(odd)}`);
    }
  };
  shows("", { level: "warning" }, { level: "critical" });
  shows("bar=ranking", { level: "ok" }, { value: 0, level: "warning" });
  shows("", { level: "ok" }, { level: "ok", asOf: 1 });
  for (const value of [0, 9, NaN]) shows("", {}, { value });
});

test("bars and shares", () => {
  const f = (search, rows, property) => tilesOf(rows, read(search)).map((tile) => tile[property]);
  assert.deepEqual(f("bar=gauge", rowsOf([25, 120], "percent"), "filled"), [0.25, 1]);
  assert.deepEqual(f("bar=gauge&min=10&max=20", rowsOf([15]), "filled"), [0.5]);
  assert.deepEqual(f("bar=gauge", rowsOf([15]), "filled"), [undefined]);
  assert.deepEqual(f("bar=ranking", rowsOf([1, 4]), "filled"), [1, 0.25]);
  assert.deepEqual(f("bar=ranking&shares=1", rowsOf([NaN, 1, 3]), "share"), [0.75, 0.25, undefined]);
  assert.deepEqual(f("bar=ranking&shares=1", rowsOf([-1, 3]), "share"), [undefined, undefined]);
  assert.equal(f("bar=ranking&shares=1", rowsOf(new Array(100).fill(7)), "share")[0], 0.01);
});

test("an hour that has just begun lowers no mean", () => {
  assert.deepEqual(figuresOf({ values: [90, null, 110, 4], additive: true, partial: [4] }, [1, 2, 3, 4]),
    { last: 4, max: 110, mean: 100, min: 90, total: 204 });
});

test("columns outlast the removal and the addition of a query", () => {
  const f = (json) => arranged(parseColumns(json), { labels: ["hash", "host"], refs: ["2", ""] })
    .map(({ label, query }) => label ?? query);
  assert.deepEqual(f('[{"ref":"1","hidden":true},{"ref":"2"},{"label":"host"},{"hidden":true}]'), [0, "host", 1]);
  for (const json of ["", "[null]", "7", "[{"]) assert.deepEqual(f(json), ["hash", "host", 0, 1]);
});

test("a merge ignores filtered labels, unless it would pair unrelated values", () => {
  const f = (...cells) => merged(cells.map(([query, job]) => ({ query, labels: { host: "a", job } })),
    (name) => name === "job").map(({ labels }) => labels.job);
  assert.deepEqual(f([0, "x"], [1, "y"]), [undefined, undefined]);
  assert.deepEqual(f([0, "x"], [0, "y"], [1, "y"], [1, "x"]), ["x", "x", "y", "y"]);
});
