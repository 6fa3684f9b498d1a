import assert from "node:assert/strict";
import test from "node:test";

import { fillChart } from "../../../adapters/httpapi/console/static/query/fillchart.js";
import { queries, read } from "../../../adapters/httpapi/console/static/query/query.js";

test("all queries of a panel get the time range that its dashboard has resolved", () => {
  const chart = fillChart(read("metric=a&also=metric%3Db%26filter%3Dhost%3D$h"), new Map([["h", ["x"]]]));
  const all = queries({ ...chart, from: "2026-01-01", to: "2026-01-02" });
  assert.deepEqual(all.map(({ metric, filters, from, to }) => [metric, ...filters, from, to].join(" ")),
    ["a 2026-01-01 2026-01-02", "b host=x 2026-01-01 2026-01-02"]);
});
