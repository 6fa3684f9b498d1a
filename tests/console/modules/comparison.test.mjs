import assert from "node:assert/strict";
import test from "node:test";

import { useZone } from "../../../adapters/httpapi/console/static/base/zone.js";
import { figuresOf } from "../../../adapters/httpapi/console/static/chart/figures.js";
import { changeText } from "../../../adapters/httpapi/console/static/chart/values.js";
import { earlierOf, obstacleOf } from "../../../adapters/httpapi/console/static/query/comparison.js";
import { align, isUnsettled } from "../../../adapters/httpapi/console/static/query/lines.js";
import { briefNames } from "../../../adapters/httpapi/console/static/query/naming.js";
import { read } from "../../../adapters/httpapi/console/static/query/query.js";
import { sourceOf } from "../../../adapters/httpapi/console/static/query/sources/source.js";
import { chartRuleAddress } from "../../../adapters/httpapi/console/static/widgets/rulelinks.js";

// Berlin's clocks skipped 2:00 to 3:00 on March 30, 2025, and showed it twice on October 26.
useZone("Europe/Berlin");
globalThis.innerWidth = 1366;

const at = (text) => Date.parse(`2025-${text}`);

test("a day that has not ended is compared with the same part of the earlier one", (t) => {
  const { now } = Date;
  t.after(() => Object.assign(Date, { now }));
  Date.now = () => at("10-27T12:00+01:00");
  const f = (link, from, promql) => {
    const { query } = earlierOf(read(`mode=promql&promql=m[$__range]&view=stat&compare=1d&${link}`));
    assert.deepEqual([Date.parse(query.from), Date.parse(query.to)], [at(from), at("10-26T12:00+01:00")]);
    assert.equal(query.promql, promql);
  };
  f("from=today", "10-26T00:00+02:00", "m[13h]");
  f("from=today&to=today", "10-26T00:00+02:00", "m[13h]");
  f("span=12h", "10-26T01:00+02:00", "m[12h]");

  const today = read("mode=promql&promql=m[$__range]&view=stat&from=today&to=today");
  assert.match(decodeURIComponent(sourceOf(today).requests(today)[0].path), /query=m\[12h\]&/);
});

test("the period before has as many months or days, or the same length", (t) => {
  const { now } = Date;
  t.after(() => Object.assign(Date, { now }));
  t.after(() => useZone("Europe/Berlin"));
  const f = (today, link, from, end) => {
    Date.now = () => at(today);
    const { query } = earlierOf(read(`metric=m&compare=period&${link}`));
    assert.deepEqual([Date.parse(query.from), Date.parse(query.to) + 1], [at(from), at(end)], link);
  };
  f("12-05T12:00Z", "from=2025-11&to=2025-11", "10-01T00:00+02:00", "11-01T00:00+01:00");
  f("12-05T12:00Z", "from=2025-07-01&to=2025-09-30", "04-01T00:00+02:00", "07-01T00:00+02:00");
  f("12-05T12:00Z", "from=2025-10-27&to=2025-10-29", "10-24T00:00+02:00", "10-27T00:00+01:00");
  f("12-05T12:00Z", "from=2025-10-01T10:00&to=2025-10-01T12:00", "10-01T08:00+02:00", "10-01T10:00+02:00");
  f("12-01T12:00Z", "from=now/M", "11-01T00:00+01:00", "11-01T12:00:00.001Z");
  f("12-01T12:00Z", "from=now/M&to=now/M", "11-01T00:00+01:00", "11-01T12:00:00.001Z");
  f("12-01T12:00Z", "from=today", "11-30T00:00+01:00", "11-30T12:00:00.001Z");
  f("03-30T12:00Z", "from=now/M", "02-01T00:00+01:00", "03-01T00:00+01:00");
  useZone("America/Santiago"); // September 7 began at 1:00
  f("09-08T12:00Z", "from=yesterday&to=yesterday", "09-06T00:00-04:00", "09-07T01:00-03:00");
  f("09-09T12:00Z", "from=yesterday&to=yesterday", "09-07T01:00-03:00", "09-08T00:00-03:00");
});

test("a month is drawn on the next, day by day", () => {
  const f = (link, time, want) =>
    assert.equal(earlierOf(read(`metric=m&compare=period&${link}`)).forward(at(time)), at(want));
  f("from=2025-11&to=2025-11&window=1d", "10-01T00:00+02:00", "11-01T00:00+01:00");
  f("from=2025-11&to=2025-11&window=1d", "10-31T00:00+01:00", "12-01T00:00+01:00");
  f("from=2025-11&to=2025-11&window=1h", "10-02T09:00+02:00", "11-02T09:00+01:00");
  f("from=2025-11&to=2025-11&window=1w", "09-29T00:00+02:00", "10-27T00:00+01:00");
  f("from=2025-07&to=2025-09&window=1mo", "05-01T00:00+02:00", "08-01T00:00+02:00");
});

test("a bar that a relative range cuts is partial", (t) => {
  const { now } = Date;
  t.after(() => Object.assign(Date, { now }));
  Date.now = () => at("09-10T12:00Z");
  const query = read("metric=m&agg=sum&style=bars&window=1d&span=7d");
  const [{ partial }] = sourceOf(query).series({ windows: [] }, query);
  assert.deepEqual(partial, [at("09-03T00:00+02:00"), at("09-10T00:00+02:00")]);
});

test("values keep their time of day, and no two share one", () => {
  const f = (window, time, want) =>
    assert.equal(earlierOf(read(`metric=m&span=7d&compare=1d&window=${window}`)).forward(at(time)), at(want));
  f("1h", "10-25T09:00+02:00", "10-26T09:00+01:00");
  f("1h", "10-26T02:00+02:00", "10-27T02:00+01:00");
  f("1h", "10-26T02:00+01:00", "none");
  f("1h", "03-29T02:00+01:00", "none");
  f("1h", "03-29T03:00+01:00", "03-30T03:00+02:00");
  f("2h", "03-29T02:00+01:00", "03-30T03:00+02:00");
  f("2h", "03-30T03:00+02:00", "03-31T02:00+02:00");
});

test("only periods that correspond are compared", () => {
  const f = (link, want) => assert.match(obstacleOf(read(`compare=1w&${link}`)) ?? "", want);
  f("metric=m&window=1w", /^$/);
  f("metric=m&window=1mo", /Windows of 1mo/);
  f("metric=m&window=1mo&view=stat", /^$/);
  f("mode=sql&sql=FROM m", /\$from and \$to/);
  f("mode=sql&sql=FROM m WHERE time BETWEEN $from AND $to", /^$/);
  f("mode=sql&sql=SELECT date_trunc('month', time) FROM m WHERE time BETWEEN $from AND $to", /\$bucket/);
});

test("a rule has no comparison", () => {
  assert.equal(chartRuleAddress(read("metric=m&compare=1w")), chartRuleAddress(read("metric=m")));
});

test("a change is in percent only where that has a meaning", () => {
  const f = (before, value, unit, want) => assert.equal(changeText({ value, unit, earlier: { value: before } }), want);
  f(200, 225, "number", "+12.5 %");
  f(1277, 1287, "number", "+0.8 %");
  f(10000, 10002, "number", "+0.02 %");
  f(200, 0, "bytes", "−100 %");
  f(0, 2048, "bytes", "+2 KiB");
  f(-5, -2, "number", "+3");
  f(0.4, 0.5, "ratio", "+10 points");
  f(0.3, 0.1 + 0.2, "number", "unchanged");
  f(null, 1, "number", "");
  f(1.7e9, 1.8e9, "timestamp", "");
});

test("the names of queries begin with what tells them apart", () => {
  const sum = (range) => `sum by (shop) (increase(${range}))`;
  assert.deepEqual(briefNames([sum("m[1h]"), sum("m[1h] offset 1w")]), [sum("m[1h]"), "offset 1w"]);
  assert.deepEqual(briefNames([sum("orders_total[1h]"), sum("refunds_total[1h]")]), ["orders_total", "refunds_total"]);
  assert.deepEqual(briefNames(["avg of load", "avg of heat"]), ["avg of load", "avg of heat"]);
});

test("a rate that waits for late samples is unsettled, and lowers no mean", () => {
  const query = read("metric=m&agg=rate&window=1m&from=2025-09-01&to=2025-09-01");
  const windows = [10, 10, 4, 0].map((rate, i) =>
    ({ start: `2025-09-01T10:0${i}:00Z`, aggregations: { rate, count: rate }, partial: rate < 10 }));
  const rows = windows.map(({ start, aggregations: { rate }, partial }) => ({ start, rate, partial }));
  for (const [one, response] of [[query, { windows }], [{ ...query, mode: "sql" }, rows]]) {
    const { times, lines: [line] } = align(sourceOf(one).series(response, one));
    assert.deepEqual(times.map((time) => isUnsettled(line, time)), [false, false, true, true]);
    assert.equal(figuresOf(line, times).mean, 10);
  }
});
