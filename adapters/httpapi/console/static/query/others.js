// @ts-check
// The series that a limit omits: the band that completes a stack, and the rest of the total of a ranking.

import { isAdditive, isAggregate } from "./functions.js";
import { isStacked } from "./look.js";
import { sourceOf } from "./sources/source.js";

/** @typedef {import("./sources/source.js").Series} Series */

/**
 * addsUp reports whether a query is a stack of the parts of a whole.
 * @param {Query} query
 */
export function addsUp(query) {
  const isStack = query.view === "" && isStacked(query) && query.unstacked !== "1";
  return isStack && isAdditive(query);
}

/**
 * fetchWhole returns the sum of all series of a query, for a response that lacks some. Its requests have the times of
 * those that were sent.
 * @param {import("./sources/source.js").Request[]} sent
 * @param {Query} query
 * @param {AbortSignal} signal
 */
export async function fetchWhole(sent, query, signal) {
  return sourceOf(query).series(await fetchSum(sent, query, signal), query);
}

/**
 * fetchUnlisted returns the sum of the series that a stat lacks, or NaN if that is unknown.
 * @param {import("./sources/source.js").Request[]} sent
 * @param {import("./sources/source.js").Instant[]} shown
 * @param {Query} query
 * @param {AbortSignal} signal
 */
export async function fetchUnlisted(sent, shown, query, signal) {
  if (!isAggregate(query)) return NaN;
  const sumOf = (/** @type {typeof shown} */ all) => all.reduce((sum, one) => sum + Number(one.samples[0].value), 0);
  return sumOf(sourceOf(query).values(await fetchSum(sent, query, signal), query)) - sumOf(shown);
}

/**
 * @param {import("./sources/source.js").Request[]} sent
 * @param {Query} query
 * @param {AbortSignal} signal
 */
async function fetchSum(sent, query, signal) {
  const source = sourceOf(query);
  const requests = sent.map((request) => {
    const [path, search] = request.path.split("?");
    const parameters = new URLSearchParams(search);
    source.sumSeries?.(parameters);
    return { ...request, path: `${path}?${parameters}` };
  });
  const { response } = await source.fetch(requests, query, signal);
  return response;
}

/**
 * othersOf returns a series with what the shown ones lack of the whole.
 * @param {Series[]} whole
 * @param {Series[]} shown
 */
export function othersOf(whole, shown) {
  const parts = sumsOf(shown);
  /** @type {Series["points"]} */
  const points = [...sumsOf(whole)].map(([time, sum]) => {
    const rest = sum - (parts.get(time) ?? 0);
    return [time, Math.abs(rest) < 1e-12 * Math.abs(sum) ? 0 : rest]; // without the error of rounding
  });
  const names = { key: "others", name: "Others", fullName: "Others", labels: {} };
  const partial = [...new Set(whole.flatMap((one) => one.partial ?? []))];
  return { ...shown[0], ...names, points, partial, undrawn: 0, isOthers: true };
}

/** @param {Series[]} series */
function sumsOf(series) {
  /** @type {Map<number, number>} by time */
  const sums = new Map();
  for (const { points } of series) {
    for (const [time, value] of new Map(points.map((point) => [point[0], point[1]]))) { // the last of a time is drawn
      if (value !== null) sums.set(time, (sums.get(time) ?? 0) + value);
    }
  }
  return sums;
}
