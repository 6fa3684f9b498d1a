import assert from "node:assert/strict";
import test from "node:test";

import { shiftedPeriods } from "../../../adapters/httpapi/console/static/base/calendartime.js";
import { splitAdvice } from "../../../adapters/httpapi/console/static/dashboards/advice.js";
import { byCategory } from "../../../adapters/httpapi/console/static/query/categories.js";
import { omissionOf } from "../../../adapters/httpapi/console/static/query/omitted.js";
import { read } from "../../../adapters/httpapi/console/static/query/query.js";

test("the arrows move calendar periods by their length", () => {
  const f = (from, to, direction, want) =>
    assert.deepEqual(shiftedPeriods({ from, to }, direction), want && { from: want[0], to: want[1] });
  f("now-1M/M", "now-1M/M", -1, ["now-2M/M", "now-2M/M"]);
  f("now-1mo/mo", "now-1M/M", 1, ["now/M", ""]);
  f("now/y", "", -1, ["now-1y/y", "now-1y/y"]);
  f("today", "now", -1, ["now-1d/d", "now-1d/d"]);
  f("yesterday", "yesterday", -1, ["now-2d/d", "now-2d/d"]);
  f("now-3w/w", "now-1w/w", -1, ["now-6w/w", "now-4w/w"]);
  f("now/M", "", 1, null);
  f("now-1y/M", "now-1y/M", -1, undefined);
  f("now/M", "yesterday", -1, undefined);
  f("-3d", "", -1, undefined);
  f("", "", -1, undefined);
});

test("readers get what a warning says about the numbers, without its advice", () => {
  const omission = omissionOf(read("metric=m&agg=max&top=5"), { shown: 5, received: 5, total: 9, truncated: false });
  assert.match(splitAdvice(omission).fact, /^4 of 9 series are missing.*highest\.$/);
  assert.match(splitAdvice(omission).advice, /set Series to all/);
  const late = "The last value is partial. Samples may be late.";
  assert.deepEqual(splitAdvice(late), { fact: late, advice: "" });
});

test("each row has a bar, in the order of the statement", () => {
  const f = (rows, want) => assert.deepEqual(byCategory(rows)?.categories, want);
  f([{ ms: 100, n: 1 }, { ms: 50, n: 2 }, { ms: null, n: 3 }], ["100", "50", "–"]);
  f([{ size: "s", plan: "a", n: 1 }, { size: "s", plan: "b", n: 2 }], ["s"]);
  f([{ size: "s", n: 1 }, { size: "s", n: 2 }], ["s", "s"]);
  f([{ n: 1 }], undefined);
  f([{ n: 1, name: "a" }], undefined);
  f([], undefined);
});
