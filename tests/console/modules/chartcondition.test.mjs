import assert from "node:assert/strict";
import test from "node:test";

import { readCondition, writeCondition } from "../../../adapters/httpapi/console/static/alerts/chartcondition.js";
import { seeded } from "./random.mjs";

const minute = 60_000;
const join = " and on (a) (present_over_time(i[1h]) and on (b) present_over_time(k[1h]))";
const increase = 'aggregate(x{a="b"}[5m], "increase", "group_by=a")';
const quotients = [
  `(${increase}\n  or 0 * ${increase})\n/ (${increase} > 0)`,
  `${increase}\n/ on () group_left () (sum(${increase}) > 0)`,
];

const month = 'aggregate(x[32d], "sum", "group_by=a", "period=1mo", "timezone=Europe/Rome")';
const ofPeriods = [month, `${month} / 1000`, `sum(${month})`];

test("a condition is read as it was written, also after its group's interval has changed", (t) => {
  const { random, any } = seeded(t);
  for (let i = 0; i < 4000; i++) {
    const kind = any("series", "events", "totals", "samples");
    const chart = { kind, unit: any("number", "ratio", "si:W", "suffix:req/s, °C"), step: any(1000, 15000) };
    let expr = any("x", "(a and b)", "max_over_time((x)[2m:15s])", "x # > 1\n",
      'sum by (a) (count_over_time(x{a="]) > 1"}[5m]))', "sum(sum_over_time(x[1d]))",
      'aggregate(x{a="]) > 1"}[5m], "p99.9", "group_by=a")', 'aggregate(x[1m], "share", "where=a=~\\"b")',
      'aggregate(x[1h], "count_distinct", "group_by=a,b", "of=c")', ...quotients, ...ofPeriods,
      `sum by (a) ((count_over_time(x[5m])${join}))`);
    if (kind === "samples") {
      expr = any("x", "max", "job:x:max", 'x{a="}[2m]) or \\" > 1"}', "x {a='\"}'}", '{__name__="a.b"}',
        `(x${join}${join})`);
      const [reducer, range] = any(["", 0], ["avg", 5000], ["last", 90 * minute]);
      chart.samples = { hold: any(5, 11, 91) * minute, delay: any(1, 2, 2160) * minute, reducer, range };
    }
    const threshold = any(0, random(2000) - 1000) * any(1, 60, 1024, 1e9) / any(1, 100);
    const comparison = { expr, operator: any(">", ">=", "<", "<=", "==", "!="), threshold };
    const timing = { interval: any(500, 4000, minute, 60 * minute), pendingFor: any(0, minute) };
    const text = writeCondition(chart, comparison, timing);
    const read = readCondition(text, { ...timing, interval: 30000 });
    assert.deepEqual(read?.comparison, comparison, text);
    assert.deepEqual(read.chart.samples, chart.samples, text);
    assert.equal(read.chart.unit, chart.unit, text);
  }
});

test("with a pending time, a rule on each series compares what it did in earlier versions", () => {
  const f = (reducer, range, want) => {
    const samples = { hold: 91 * minute, delay: minute, reducer, range };
    const text = writeCondition({ kind: "samples", unit: "number", step: 1000, samples },
      { expr: "x", operator: ">", threshold: 5 }, { interval: minute, pendingFor: minute });
    assert.equal(text.split(" #")[0], want);
  };
  f("", 0, "x > 5");
  f("last", 90 * minute, "last_over_time(x[90m]) > 5");
  f("avg", 5000, "last_over_time((avg_over_time(x[5s]))[5m:1s]) > 5");
});

test("an expression that was edited in its file is not taken apart", () => {
  const comment = "# chart of samples, unit number, step 1s, hold 5m";
  const read = (values) => readCondition(`${values} > 5 ${comment}`, { interval: minute, pendingFor: 0 });
  assert.equal(read("max without () (max_over_time(x[2m]) or x)").chart.expr, "x");
  assert.equal(read("max without () (max_over_time(x[2m]) or y)"), undefined);
  assert.equal(read("max without (a) (max_over_time(x[2m]) or x)"), undefined);
});

test("only a rule that late samples can mislead waits for them", () => {
  const f = (want, expr, operator, timing, more) => {
    const text = writeCondition({ kind: "series", unit: "number", step: 15000, ...more },
      { expr, operator, threshold: 5 }, { interval: minute, pendingFor: 0, ...timing });
    assert.equal(text.endsWith(", offset 1m"), want, text);
  };
  const [pending, brief] = [{ pendingFor: minute }, { interval: 10_000, pendingFor: 20_000 }];
  const samples = (delay, reducer, range) => ({ kind: "samples", samples: { hold: 5 * minute, delay, reducer, range } });
  const rising = { monotonic: { above: true } };
  f(false, "sum(rate(x[1m]))", ">", {}, rising);
  f(true, "sum(rate(x[1m]))", ">", {}, { ...rising, keepsOffset: true });
  f(true, "sum(rate(x[1m]))", "<", {}, rising);
  f(true, "sum(rate(x[1m]))", ">", pending, rising);
  f(false, "sum(rate(x[1m]))", "<", { queryOffset: minute });
  f(true, "time() - x", ">");
  f(true, "x - x offset 1m", "<", pending);
  f(true, "rate(x[1m]) / rate(y[1m])", ">");
  f(false, "min(min_over_time(x[10s]))", "<", {}, { monotonic: { below: true } });
  f(false, "x / y", "<", pending);
  f(true, "x / y", "<", brief);
  f(false, "up and on (job) present_over_time(x[1h])", "==", brief);
  f(false, "sum(sum_over_time(x[1d]))", "<", pending, { kind: "totals" });
  f(false, "x", "<", brief, samples(3600 * minute, "last", 2160 * minute));
  f(true, "x", "<", pending, samples(minute, "avg", 60 * minute)); // it may hold only one sample
});

test("a total from aggregate() that does not wait reads a complete range as well", () => {
  const f = (window, operator, want) => {
    const text = writeCondition({ kind: "series", unit: "number", step: 5000, monotonic: { above: true } },
      { expr: `aggregate(x[${window}], "increase")`, operator, threshold: 5 }, { interval: minute, pendingFor: 0 });
    assert.equal(text.split(" #")[0], want);
  };
  f("5m", ">", 'max_over_time((aggregate(x[5m], "increase"))[2m:1m]) > 5');
  f("5m", "<", 'aggregate(x[5m] offset 1m, "increase") < 5');
  f("1d", ">", 'aggregate(x[1d], "increase") > 5');
});

test("the share of a counter is read once in each evaluation", () => {
  for (const expr of quotients) {
    const text = writeCondition({ kind: "series", unit: "ratio", step: 15000 },
      { expr, operator: ">", threshold: 0.05 }, { interval: minute, pendingFor: 0 });
    assert.equal(text.split(" #")[0], `${expr.replaceAll("[5m]", "[5m] offset 1m")} > 0.05`);
  }
});
