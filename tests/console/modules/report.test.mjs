import assert from "node:assert/strict";
import test from "node:test";

import { shiftedPeriods } from "../../../adapters/httpapi/console/static/base/calendartime.js";
import { LongNumber } from "../../../adapters/httpapi/console/static/base/longnumber.js";
import { useZone } from "../../../adapters/httpapi/console/static/base/zone.js";
import { splitAdvice } from "../../../adapters/httpapi/console/static/dashboards/advice.js";
import { numberWriter } from "../../../adapters/httpapi/console/static/chart/sqlnumbers.js";
import { byCategory } from "../../../adapters/httpapi/console/static/query/categories.js";
import { omissionOf, topOf } from "../../../adapters/httpapi/console/static/query/omitted.js";
import { read } from "../../../adapters/httpapi/console/static/query/query.js";
import { range, resolved } from "../../../adapters/httpapi/console/static/query/range.js";
import { partialTimes } from "../../../adapters/httpapi/console/static/query/request.js";
import { seeded } from "./random.mjs";

test("the arrows move calendar periods by their length", () => {
  const f = (from, to, direction, want) =>
    assert.deepEqual(shiftedPeriods({ from, to }, direction), want && { from: want[0], to: want[1] });
  f("now-1M/M", "now-1M/M", -1, ["now-2M/M", "now-2M/M"]);
  f("now-1mo/mo", "now-1M/M", 1, ["now/M", ""]);
  f("now/y", "", -1, ["now-1y/y", "now-1y/y"]);
  f("today", "now", -1, ["now-1d/d", "now-1d/d"]);
  f("yesterday", "yesterday", -1, ["now-2d/d", "now-2d/d"]);
  f("now-3w/w", "now-1w/w", -1, ["now-6w/w", "now-4w/w"]);
  f("now/M", "", 1, null);
  f("now-1y/M", "now-1y/M", -1, undefined);
  f("now/M", "yesterday", -1, undefined);
  f("-3d", "", -1, undefined);
  f("", "", -1, undefined);
});

test("readers get what a warning says about the numbers, without its advice", () => {
  const omission = omissionOf(read("metric=m&agg=sum"), { shown: 5, received: 5, total: 9, truncated: false });
  assert.match(splitAdvice(omission).fact, /^4 of 9 series are missing.*highest\.$/);
  assert.match(splitAdvice(omission).advice, /set Series to all/);
  const late = "The last value is partial. Samples may be late.";
  assert.deepEqual(splitAdvice(late), { fact: late, advice: "" });
});

test("only a chosen limit that has kept the highest series is a top ten", () => {
  const f = (search, counts, want) => {
    const result = [read(`metric=m&agg=sum&${search}`), { shown: 10, received: 10, truncated: false, ...counts }];
    assert.equal(topOf(...result), want);
    assert.equal(omissionOf(...result) !== undefined, want === undefined && counts.total !== 10);
  };
  f("top=10", { total: 1583 }, "Top 10 of 1,583");
  f("top=10", { total: NaN }, "Top 10");
  f("top=10", { total: 10 }, undefined);
  f("top=10", { total: NaN, truncated: true }, undefined);
  f("top=all", { total: 583 }, undefined);
  f("", { total: 583 }, undefined);
});

test("a column of SQL has equal decimals, and its whole parts", () => {
  const f = (values, want, unit = "") => assert.equal(values.map(numberWriter(values, { unit })).join(" "), want);
  f([4160.7, 3404, 2843.29], "4,160.70 3,404.00 2,843.29");
  f([0.46938775510204084, 0.5, 1], "0.469 0.500 1.000");
  f([123456789012.345678, 1000.1 + 0.2], "123,456,789,012.35 1,000.30");
  f([1.0825, 2], "1.0825 2.0000");
  f([0.999991234, 0.5], "0.99999 0.50000");
  f([2.5e-9, 0.5], "2.5e-9 0.500000");
  f([2025, 17850], "2025 17850");
  f([2025, 17850], "2,025 17,850", "number");
  f([new LongNumber("123456789012345678.25")], "123,456,789,012,345,678.25");
  f([4160.7, -3404], "€4,160.70 -€3,404.00", "suffix:EUR");
});

test("no number of SQL is shown wrong by more than a cent, or as 0", (t) => {
  const { random } = seeded(t);
  for (let i = 0; i < 500; i++) {
    const values = Array.from({ length: 1 + random(5) }, () => (random(2e6) - 1e6) / 7 * 10 ** (random(18) - 12));
    const write = numberWriter(values, { unit: "" });
    for (const value of values) {
      const shown = Number(write(value).replaceAll(",", ""));
      assert.ok(Math.abs(shown - value) < 0.0051 && (shown === 0) === (value === 0), `${value} is ${write(value)}`);
    }
  }
});

test("the range of all samples cuts only the window in which they stop", (t) => {
  useZone("UTC");
  const f = (search, newest, want) => {
    const chart = read(`metric=sales&span=all&zone=UTC&${search}`);
    Object.assign(chart.extent, { from: Date.parse("2025-09-05"), to: Date.parse(newest) + 1000 });
    assert.deepEqual(partialTimes(resolved(chart, range(chart))), want.map(Date.parse));
  };
  f("agg=sum&window=1mo", "2025-10-14", ["2025-10-01"]);
  f("agg=sum&window=1mo", "2025-10-31T21:40Z", []);
  f("agg=sum&window=1d", "2025-10-14", []);
  f("agg=sum&window=1mo&from=2025-09-10", "2025-10-31", ["2025-09-01"]);
  f("agg=integral&hold=1d&window=1d", "2025-10-14", ["2025-10-14"]);
  t.mock.method(Date, "now", () => Date.parse("2025-10-14T15:00Z"));
  f("agg=sum&window=1d", "2025-10-14", ["2025-10-14"]);
});

test("each row has a bar, in the order of the statement", () => {
  const f = (rows, want) => assert.deepEqual(byCategory(rows)?.categories, want);
  f([{ ms: 100, n: 1 }, { ms: 50, n: 2 }, { ms: null, n: 3 }], ["100", "50", "–"]);
  f([{ size: "s", plan: "a", n: 1 }, { size: "s", plan: "b", n: 2 }], ["s"]);
  f([{ size: "s", n: 1 }, { size: "s", n: 2 }], ["s", "s"]);
  f([{ n: 1 }], undefined);
  f([{ n: 1, name: "a" }], undefined);
  f([], undefined);
});
