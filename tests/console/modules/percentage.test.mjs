import assert from "node:assert/strict";
import test from "node:test";

import { objectionTo, promptFor, scaleOf } from "../../../adapters/httpapi/console/static/promql/percentage.js";
import { parseQuantity, writeQuantity } from "../../../adapters/httpapi/console/static/base/quantity.js";
import { seeded } from "./random.mjs";

test("80% is accepted where the scale is known", () => {
  const f = ({ expr = "x", summary = "", whole, unit = "number" }, want) =>
    assert.equal(parseQuantity("80%", scaleOf({ expr, annotations: { summary } }, { whole }, unit)), want);
  f({ unit: "ratio" }, 0.8);
  f({ unit: "percent" }, 80);
  f({ whole: 1 }, 0.8);
  f({ whole: 100 }, 80);
  f({ summary: "{{ $value | humanizePercentage }}" }, 0.8);
  f({ summary: "{{ humanizePercentage .Value }}" }, 0.8);
  f({}, NaN);
  f({ unit: "bytes" }, NaN);
  f({ summary: "{{ $value }} of {{ $labels.share | humanizePercentage }}" }, NaN);
  f({ expr: "cpu_percent / cores", whole: 1 }, NaN);
  assert.equal(promptFor("80%", "number"), "Enter 0.8 if the values run to 1, or 80 if they run to 100.");
  assert.equal(promptFor("80%", "bytes"), "Enter a threshold such as 1.5 GiB.");
});

test("a number keeps its value on a scale that was derived", (t) => {
  const { random, any } = seeded(t);
  for (let i = 0; i < 2000; i++) {
    const scale = any("fraction", "quotient", "hundredths");
    const value = (random(2000) - 1000) / any(1, 3, 10, 1000, 1e6);
    assert.equal(parseQuantity(String(value), scale), value);
    assert.equal(parseQuantity(writeQuantity(value, scale), scale), value);
    assert.equal(parseQuantity("20k", scale), 20_000);
  }
});

test("only a threshold that a ratio is far from reaching is objected to", () => {
  const objects = (threshold, scale, ...values) =>
    objectionTo(threshold, scale, [{ values: values.map((value) => [0, String(value)]) }]) !== "";
  for (const scale of ["ratio", "fraction", "quotient"]) {
    assert.ok(objects(80, scale, 0.95, "NaN", "+Inf"), "a disk");
    assert.ok(objects(5, scale, 0.001), "5 for an error rate of 5%");
    assert.ok(!objects(0.9, scale, 0.001), "an empty disk");
    assert.ok(!objects(1.5, scale, 0.1), "over a quota");
    assert.ok(!objects(2, scale, 0.6), "twice as much as last week");
    assert.ok(!objects(undefined, scale, 0.6), "no threshold");
  }
  assert.ok(objects(80, "fraction"), "no host yet");
  assert.ok(!objects(80, "quotient"), "nothing is known");
  assert.ok(!objects(80, "quotient", 3), "jobs for each worker");
  assert.ok(!objects(80, "hundredths", 0.5));
  assert.ok(!objects(80, "number", 0.5));
});
