import assert from "node:assert/strict";
import test from "node:test";

import { metricNames } from "../../../adapters/httpapi/console/static/promql/lexer.js";
import { selectorsIn } from "../../../adapters/httpapi/console/static/promql/selector.js";

test("names may have dots and any letters", () => {
  assert.deepEqual(metricNames("sum by (k8s.pod) (rate(http.requests[5m])) / größe > .5"), ["http.requests", "größe"]);
  assert.deepEqual(selectorsIn('a.b{c.d="e"} + 1.5'), ['a.b{c.d="e"}']);
});

test("a bitwise operator is a metric where an operand belongs", () => {
  assert.deepEqual(metricNames('a bitand 4 BITOR b{c="d"} bitxor (e offset 1m bitand 1) bitor 2'), ["a", "b", "e"]);
  assert.deepEqual(metricNames("bitand bitand rate(bitor[1m]) + bitxor"), ["bitand", "bitor", "bitxor"]);
});
