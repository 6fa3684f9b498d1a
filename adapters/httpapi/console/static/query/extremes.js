// @ts-check
// Chooses the series of a chart that cannot show all. Trouble is at either end: a high load, or little free space.

import { functionOf, isTotal } from "./functions.js";
import { isStacked } from "./look.js";

/** @typedef {{ points: number[][] }} Series with a time and a value in each point */

/**
 * keepsBothEnds is false for a chart whose author asked for the top series, and for the parts of a whole, of which the
 * largest matter.
 * @param {Query} query
 */
export function keepsBothEnds(query) {
  const addsUp = isTotal(query) || isStacked(query) || functionOf(query) === "series_sum";
  return query.top === "" && query.view === "" && !addsUp;
}

/**
 * bothEnds returns count items, of which half are the first of each ranking.
 * @template T
 * @param {{ highest: T[], lowest: T[] }} rankings
 * @param {number} count
 */
export function bothEnds({ highest, lowest }, count) {
  const half = Math.ceil(count / 2);
  return [...new Set([...highest.slice(0, half), ...lowest, ...highest])].slice(0, count);
}

/**
 * outermost returns the count series with the highest peaks and the lowest troughs, in their order.
 * @param {Series[]} series
 * @param {number} count
 */
export function outermost(series, count) {
  if (series.length <= count) return series;
  const ranking = (/** @type {number} */ sign) => series.map((one) => {
    const values = one.points.map(([, value]) => sign * value);
    const mean = values.reduce((sum, value) => sum + value / values.length, 0);
    return { one, mean, peak: values.reduce((a, b) => Math.max(a, b), -Infinity) };
  }).sort((a, b) => b.peak - a.peak || b.mean - a.mean).map(({ one }) => one);
  const kept = new Set(bothEnds({ highest: ranking(1), lowest: ranking(-1) }, count));
  return series.filter((one) => kept.has(one));
}
