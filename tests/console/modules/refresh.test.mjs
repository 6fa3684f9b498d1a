// @ts-check
import assert from "node:assert/strict";
import test from "node:test";

import { intervalOf } from "../../../adapters/httpapi/console/static/dashboards/interval.js";
import { Job, clock } from "../../../adapters/httpapi/console/static/dashboards/job.js";
import { read } from "../../../adapters/httpapi/console/static/query/query.js";

let steady = performance.now();
let wall = Date.now();
Object.defineProperty(performance, "now", { value: () => steady }); // read-only in Node.js 18
Date.now = () => wall;
clock();

/** @param {number} seconds */
function pass(seconds) {
  steady += seconds * 1000 + 0.001; // more than rounding loses
  wall += seconds * 1000;
}

/** @param {() => boolean} condition */
function secondsUntil(condition) {
  for (let seconds = 0; seconds < 10_000; seconds++) {
    if (condition()) return seconds;
    pass(1);
  }
  return Infinity;
}

/** @param {Job} job */
function secondsUntilAborted(job) {
  let isAborted = false;
  job.run((signal) => new Promise(() => signal.addEventListener("abort", () => { isAborted = true; })));
  return secondsUntil(() => {
    job.abortIfOverdue();
    return isAborted;
  });
}

test("the interval follows the reader, the saved panel and the range", () => {
  /** @type {(saved: string, url: string, want: string) => void} */
  const f = (saved, url, want) => {
    const chosen = new URLSearchParams(url).get("refresh");
    assert.equal(intervalOf(read(`${url}&${saved}`), read(saved), chosen), want, `${saved} with ${url}`);
  };
  f("", "", "15s");
  f("span=6h", "", "15s");
  f("span=1d", "", "1m");
  f("span=30d", "", "5m");
  f("span=all", "", "5m");
  f("from=2020-01-01", "", "5m");
  f("from=2020-01-01&to=2020-01-02&refresh=5s", "refresh=5s", "");
  f("span=7d&refresh=5s", "", "5s");
  f("span=1h&refresh=5s", "span=30d", "5m");
  f("span=1h&refresh=1h", "span=30d", "1h");
  f("refresh=5s", "refresh=off", "");
  f("refresh=5s", "refresh=auto", "5s");
  f("refresh=off", "", "");
  f("refresh=0s", "", "15s");
  f("refresh=off", "span=30d&refresh=5s", "5s");
});

test("a slow load pauses for ten times its duration, unless it is the first or the one before was quick", async () => {
  const job = new Job();
  const pauses = [];
  for (const seconds of [4, 4, 1, 12, 1, 12, 12]) {
    await job.run(async () => pass(seconds));
    pauses.push(secondsUntil(() => job.isDue(15_000)));
  }
  assert.deepEqual(pauses.filter((_, i) => i !== 3 && i !== 5), [11, 40, 14, 14, 120]);
  assert.ok(pauses[3] <= 15 && pauses[5] <= 15, String(pauses));
});

test("the deadline doubles, and then follows the last load", async () => {
  const job = new Job();
  assert.deepEqual(Array.from({ length: 6 }, () => secondsUntilAborted(job)), [60, 120, 240, 480, 960, 960]);
  assert.ok(job.isDue(Infinity));
  await job.run(async () => pass(90));
  assert.equal(secondsUntilAborted(job), 180);
  await job.run(async () => pass(1));
  assert.equal(secondsUntilAborted(job), 60);
});

test("an aborted load is no result", async () => {
  const job = new Job();
  await job.run(async () => job.reset());
  assert.ok(job.isDue(Infinity));
});

test("values age while the computer sleeps, and when its clock is set back", async () => {
  const job = new Job();
  await job.run(async () => {});
  wall += 3_600_000;
  assert.equal(Math.round(job.age), 3_600_000);
  wall -= 86_400_000;
  pass(1);
  assert.equal(Math.round(job.age), 3_601_000);
});
