// @ts-check
// The bounds of windows in the zone in use. They are those of /aggregate, which tests/console checks.

import { milliseconds, units } from "./format.js";
import { shownAt, whenShown, zoneName } from "./zone.js";

const origin = 4 * units.d; // the first Monday of 1970

/** @type {Record<string, number | undefined>} */
export const monthsIn = { "1mo": 1, "1y": 12 };

/**
 * isLocal reports whether windows follow the clocks of a zone other than UTC.
 * @param {string} window
 */
export const isLocal = (window) => zoneName() !== "UTC" && (window in monthsIn || milliseconds(window) >= 2 * units.h);

/**
 * windowAt returns the start and the exclusive end of the window that contains a time.
 * @param {number} time
 * @param {string} window
 * @returns {{start: number, end: number}}
 */
export function windowAt(time, window) {
  if (!isLocal(window)) return inUTC(time, window);
  let local = inUTC(shownAt(time), window);
  if (whenShown(local.end) <= time) local = inUTC(local.end, window); // the clocks were set back across its end
  return { start: whenShown(local.start), end: whenShown(local.end) };
}

/**
 * @param {number} time
 * @param {string} window
 */
function inUTC(time, window) {
  const months = monthsIn[window];
  if (months === undefined) {
    const width = milliseconds(window);
    const start = origin + Math.floor((time - origin) / width) * width;
    return { start, end: start + width };
  }
  const date = new Date(time);
  const month = date.getUTCMonth() - (date.getUTCMonth() % months);
  return { start: Date.UTC(date.getUTCFullYear(), month), end: Date.UTC(date.getUTCFullYear(), month + months) };
}

/**
 * partialWindows returns the starts of the windows that a range covers only in part.
 * @param {TimeRange} range
 * @param {string} window
 */
export function partialWindows({ from, to }, window) {
  const ends = [windowAt(from, window), windowAt(to, window)];
  return [...new Set(ends.filter(({ start, end }) => start < from || end > to + 1).map(({ start }) => start))];
}

/**
 * Consecutive windows that one range query can evaluate.
 * @typedef {object} Run
 * @property {number} start of the first window
 * @property {number} count
 * @property {number} width of each window
 * @property {number} covered how much of each window is in the range
 * @property {number} offset from the start of each window to its last millisecond in the range
 */

export const runsMax = 500;
export const windowsMax = 11000; // as in /aggregate

/**
 * runsOf splits a range wherever the windows change their width. It returns nothing beyond runsMax or windowsMax.
 * @param {TimeRange} range
 * @param {string} window
 */
export function runsOf({ from, to }, window) {
  /** @type {Run[]} */
  const runs = [];
  for (let time = from, count = 1; time <= to; count++) {
    const { start, end } = windowAt(time, window);
    const last = Math.min(end - 1, to);
    const next = { start, count: 1, width: end - start, covered: last - time + 1, offset: last - start };
    const run = runs.at(-1);
    if (run?.width === next.width && run.covered === next.covered && run.offset === next.offset) run.count++;
    else runs.push(next);
    if (count > windowsMax || runs.length > runsMax) return [];
    time = end;
  }
  return runs;
}
