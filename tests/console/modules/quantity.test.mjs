import assert from "node:assert/strict";
import test from "node:test";

import { currencyOf } from "../../../adapters/httpapi/console/static/base/currency.js";
import { parseQuantity, writeQuantity } from "../../../adapters/httpapi/console/static/base/quantity.js";
import { inTable, unitChoices, withUnit } from "../../../adapters/httpapi/console/static/base/unit.js";
import { seeded } from "./random.mjs";

const units = [...unitChoices.map(([name]) => name), "si:B", "si:W", "1e3*si:Wh", "1e6*si:b/s", "1024*bytes",
  "1048576*bytespersecond", "1e-9*seconds", "60*seconds", "1e-3*timestamp", "suffix:req/s", "suffix:/min", "suffix:K",
  "suffix:m", "suffix:%H", "suffix:a b"];

test("a threshold is read as it was written, in every unit", (t) => {
  const { random, any } = seeded(t);
  for (let i = 0; i < 2000; i++) {
    const unit = any(...units);
    const threshold = any(0, random(2000) - 1000) * any(1, 60, 1024, 1e9) / any(1, 100);
    const text = writeQuantity(threshold, unit);
    assert.equal(parseQuantity(text, unit), threshold, `${text} of ${unit}`);
  }
});

test("every value that a unit writes can be typed", (t) => {
  const { random, any } = seeded(t);
  for (let i = 0; i < 5000; i++) {
    const unit = any(...units);
    const value = (random(20_000) - 5000) * 10 ** (random(34) - 17);
    const text = any(withUnit, inTable)(value, unit);
    const typed = parseQuantity(text, unit);
    const isRoundedToCoins = currencyOf(unit) !== undefined && text === inTable(value, unit);
    const tolerance = Math.max(Math.abs(value) / 1000, isRoundedToCoins ? 0.51 / 10 ** currencyOf(unit).decimals : 0);
    assert.ok(Math.abs(typed - value) <= tolerance, `${value} of ${unit} is ${text}, read as ${typed}`);
  }
});

test("a prefix refers to the unit, and a bare number to the samples", () => {
  const f = (text, unit, want) => assert.equal(parseQuantity(text, unit), want, text);
  for (const text of ["800", "800M", "800 Mb/s", "0.8 Gb/s"]) f(text, "1e6*si:b/s", 800);
  f("2 GiB", "1048576*bytes", 2048);
  f("-€1,500.50", "suffix:EUR", -1500.5);
  f("20k €", "suffix:EUR", 20000);
  f("20 EUR", "suffix:EUR", 20);
  f("$20", "suffix:EUR", NaN);
  f("1,500 req/s", "suffix:req/s", 1500);
  for (const text of ["800 MB/s", "0,500", "1,5", "1,5000", "1 constructor", ""]) f(text, "1e6*si:b/s", NaN);
});
