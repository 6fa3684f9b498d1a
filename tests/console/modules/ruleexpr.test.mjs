import assert from "node:assert/strict";
import test from "node:test";

import { leftOperandOf } from "../../../adapters/httpapi/console/static/promql/ruleexpr.js";
import { seeded } from "./random.mjs";

test("the left operand ends at the outermost and or unless", (t) => {
  const { any } = seeded(t);
  const operand = () => any("x > 0.9", "(a and b) < 1", 'x{and=") and "} > 1', "sum by (unless) (x)", "x # ( and\n");
  for (let i = 0; i < 500; i++) {
    const [open, close] = any(["", ""], ["(", ")"], ["((", "))"]);
    const left = `${open}${operand()} `;
    const rest = `${any("and", "UNLESS", "and on (a)")} ${operand()}${any("", " and z")}`;
    assert.equal(leftOperandOf(left + rest + close), left + close);
  }
});
