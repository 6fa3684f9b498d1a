import assert from "node:assert/strict";
import test from "node:test";

import {
  boundariesOf, levelOf, levels, parseThresholds, writeThresholds,
} from "../../../adapters/httpapi/console/static/query/thresholds.js";
import { seeded } from "./random.mjs";

test("a step applies from its number on", () => {
  const f = (text, values, want) => assert.equal(values.map((v) => levelOf(v, parseThresholds(text))).join(" "), want);
  f("ok,80:warning,90:critical", [-1, 79.99, 80, 90, Infinity], "ok ok warning critical critical");
  f("critical,1:ok", [0, 1], "critical ok");
  f("-1.5e3:warning,1e-3:none,1e 9:critical", [-1501, -1500, 0.001, 1e9], "none warning none critical");
  f("ok,1:critical", [NaN, null, undefined, "2", { count: 2 }], "none none none none none");
  f("", [0], "none");
  f("purple,:ok,5:purple,1e999:ok,9:critical,7:warning", [6, 7, Infinity], "none warning critical");
});

test("a line names the side on which values are worse", () => {
  const lines = boundariesOf(parseThresholds("critical,1:ok,5:ok,8:warning"));
  assert.deepEqual(lines, [{ value: 1, level: "critical", side: "<" }, { value: 8, level: "warning", side: "≥" }]);
});

test("thresholds are read as they were written, and damaged ones stay valid", (t) => {
  const { random, any } = seeded(t);
  for (let i = 0; i < 2000; i++) {
    const numbers = Array.from({ length: random(5) }, () => (random(200) - 100) * 10 ** (random(60) - 30));
    const steps = numbers.sort((a, b) => a - b).map((from) => ({ from, level: any(...levels) }));
    const thresholds = { base: any(...levels), steps };
    const text = writeThresholds(thresholds);
    assert.deepEqual(parseThresholds(text), thresholds);
    const damaged = parseThresholds([...text].toSpliced(random(text.length), 1, any(...",:e-. x")).join(""));
    assert.ok(damaged.steps.every(({ from, level }) => Number.isFinite(from) && levels.includes(level)), text);
  }
});
