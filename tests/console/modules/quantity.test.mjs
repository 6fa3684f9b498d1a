import assert from "node:assert/strict";
import test from "node:test";

import { parseQuantity, writeQuantity } from "../../../adapters/httpapi/console/static/base/quantity.js";
import { unitChoices } from "../../../adapters/httpapi/console/static/base/unit.js";
import { seeded } from "./random.mjs";

test("a threshold is read as it was written, in every unit", (t) => {
  const { random, any } = seeded(t);
  for (let i = 0; i < 2000; i++) {
    const [unit] = any(...unitChoices);
    const threshold = any(0, random(2000) - 1000) * any(1, 60, 1024, 1e9) / any(1, 100);
    const text = writeQuantity(threshold, unit);
    assert.equal(parseQuantity(text, unit), threshold, `${text} of ${unit}`);
  }
});
