import assert from "node:assert/strict";
import test from "node:test";

import { Layout, totalOf } from "../../../adapters/httpapi/console/static/chart/layout.js";
import { timeAxis } from "../../../adapters/httpapi/console/static/chart/scale.js";
import { areasOf, barsOf } from "../../../adapters/httpapi/console/static/chart/shapes.js";
import { useZone } from "../../../adapters/httpapi/console/static/base/zone.js";
import { seeded } from "./random.mjs";

const line = (values, more) => ({ values, name: "", unit: "number", step: 10, reach: 10, ...more });
const periods = (times, more) =>
  barsOf(times, [line(times.map(() => 1), more)], { stacked: false })[0].map(({ start, end }) => [start, end]);
const [february, march, april, may] = ["02-01T00:00+01:00", "03-01T00:00+01:00", "04-01T00:00+02:00",
  "05-01T00:00+02:00"].map((text) => Date.parse("2025-" + text));

useZone("Europe/Berlin");

test("bars and ticks are on the boundaries of months", () => {
  const want = [[february, march], [april, may]];
  assert.deepEqual(periods([february, april], { window: "1mo" }), want);
  assert.deepEqual(periods([february, april], { step: undefined }), want, "date_trunc in SQL");
  assert.deepEqual(timeAxis(february - 5, may + 5, 4).ticks, [february, march, april, may]);
  const layout = new Layout([february, april], [line([1, 2], { window: "1mo" })], { bars: true });
  assert.deepEqual(layout.widen({ from: february + 5, to: april + 5 }), { from: february, to: may });
  assert.deepEqual([march - 1, march, april].map((time) => layout.barAt(time)), [0, null, 1]);
});

test("a bar is as wide as its step, also if all bars begin months", () => {
  assert.deepEqual(periods([february, april]), [[february, february + 10], [april, april + 10]]);
});

test("a stack covers the sums on both sides of 0, without a hole or an overlap", (t) => {
  const { random, any } = seeded(t);
  const times = [10, 20, 30, 40, 70, 80];
  for (let round = 0; round < 300; round++) {
    const lines = Array.from({ length: 1 + random(6) },
      () => line(times.map(() => any(null, 0, random(99), -random(99))), { unit: any("bytes", "number") }));
    for (const pieces of [barsOf(times, lines, { stacked: true }), areasOf(times, lines)]) {
      assert.deepEqual(pieces.map((own) => own.map((piece) => piece?.value ?? null)), lines.map((l) => l.values));
      const [i, unit, height] = [random(times.length), any("bytes", "number"), random(300) - 150.5];
      const values = lines.filter((l) => l.unit === unit).map((l) => l.values[i]).filter((v) => v * height > 0);
      const isInside = Math.abs(height) < Math.abs(values.reduce((a, b) => a + b, 0));
      const covers = (piece) => piece !== null && (piece.base - height) * (piece.tip - height) < 0;
      const hits = pieces.filter((own, n) => lines[n].unit === unit && covers(own[i]));
      assert.equal(hits.length, Number(isInside));
    }
  }
});

test("an area ends at a gap, and the one above keeps its thickness", () => {
  const [lower, upper] = areasOf([10, 20, 50], [line([4, null, 4]), line([1, 1, 1])]);
  assert.deepEqual(lower[0].right, { base: 0, tip: 4 });
  assert.deepEqual([upper[0].right, upper[1].left], [{ base: 4, tip: 5 }, { base: 0, tip: 1 }]);
  assert.deepEqual([upper[1].end, upper[2].start, upper[2].continues], [25, 45, false]);
});

test("queries that end at different times are stacked to the end", () => {
  const lines = [line([1, 2, null], { query: 0 }), line([10, null, 20], { query: 1 })];
  assert.deepEqual(areasOf([10, 17, 18], lines)[1].map(({ tip }) => tip), [11, 22, 22]);
});

test("bars of queries with other days are stacked where they overlap", () => {
  const lines = [line([2, null], { query: 0 }), line([null, 20], { query: 1 })];
  const bars = new Layout([9, 10], lines, { bars: true, stacked: true });
  assert.deepEqual([...bars.piecesAt(1).values()].map(({ tip }) => tip), [2, 22]);
});

test("a series is not added to its replacement", () => {
  const tips = areasOf([10, 11], [line([5, null]), line([null, 5])]).flat().map((slice) => slice?.tip);
  assert.deepEqual(tips, [5, undefined, undefined, 5]);
});

test("a refund cancels its orders", () => {
  assert.equal(totalOf([0.1, 0.2, -0.3]), 0);
  assert.equal(totalOf([1e12, 1, -1e12]), 1);
});
