import assert from "node:assert/strict";
import test from "node:test";

import { areEvents } from "../../../adapters/httpapi/console/static/query/events.js";
import { keepsBothEnds, outermost } from "../../../adapters/httpapi/console/static/query/extremes.js";
import { lookAfterEdit, looks } from "../../../adapters/httpapi/console/static/query/look.js";
import { seeded } from "./random.mjs";

test("orders are events, and a gauge with a stray duplicate is not", (t) => {
  const { random } = seeded(t);
  for (let i = 0; i < 500; i++) {
    const times = 2 + random(40);
    assert.ok(!areEvents({ times, samples: times + 1 }));
    assert.ok(!areEvents({ times: 100 * times, samples: 101 * times }));
    assert.ok(areEvents({ times, samples: times * (2 + random(9)) }));
  }
});

test("a short peak and a short dip are among the series that are kept", (t) => {
  const { random } = seeded(t);
  const series = (level, last = level) => ({ points: [...Array(99).fill(level), last].map((value, i) => [i, value]) });
  for (const spread of [1, 40]) {
    const all = Array.from({ length: 30 + random(200) }, () => series(50 - (spread >> 1) + random(spread)));
    const odd = [series(50, 0), series(50, 100)];
    odd.forEach((one) => all.splice(random(all.length), 0, one));
    const kept = outermost(all, 20);
    assert.equal(kept.length, 20);
    assert.ok(odd.every((one) => kept.includes(one)));
  }
});

test("only a change to or from totals changes the style", () => {
  const f = (before, after, want) => assert.deepEqual(
    lookAfterEdit(...[before, after].map((aggs) => aggs.map((agg) => ({ mode: "form", agg })))), want);
  f(["series_each"], ["sum"], looks["stacked bars"]);
  f(["sum", "avg"], ["sum", "count"], looks.bars);
  f(["sum"], ["avg"], looks.lines);
  f(["sum"], ["count"], {});
  f(["avg"], ["max"], {});
});

test("totals and stacks keep only the highest series", () => {
  const f = (query, want) => assert.equal(keepsBothEnds({ mode: "form", top: "", view: "", ...query }), want);
  for (const agg of ["sum", "count", "increase", "series_sum"]) f({ agg }, false);
  for (const agg of ["avg", "min", "series_each"]) f({ agg }, true);
  f({ mode: "promql", stack: "1" }, false);
  f({ mode: "promql", agg: "sum" }, true);
});
