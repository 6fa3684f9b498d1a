// @ts-check
// The earlier period that a time range is compared with. It depends on neither the view nor the language of a query,
// so that a stat and a legend have the same earlier total.

import { milliseconds, units } from "../base/format.js";
import { shownAt, whenShown } from "../base/zone.js";
import { isRelative, range, roundingOfStart } from "./range.js";

/**
 * @typedef {object} Period
 * @property {number} from its start
 * @property {(end: number) => number} endOf its last millisecond that corresponds to one of the current range
 * @property {boolean} byClock whether it lies whole days earlier, so that its values keep their time of day
 */

/**
 * earlierPeriodOf returns the period that the parameter compare names.
 * @param {Query} query
 * @returns {Period}
 */
export function earlierPeriodOf(query) {
  const { from, to } = range(query);
  if (query.compare === "period") return periodBefore(query);
  const distance = milliseconds(query.compare);
  const period = daysEarlier(from, distance);
  if (isRelative(query)) return { ...period, from: period.endOf(to) - (to - from) }; // "the last hour" keeps its length
  return period.from < period.endOf(to) ? period : earlierBy(from, distance); // within an hour that clocks repeat
}

/**
 * periodBefore returns as many months or days as a range has begun, or else a range of the same length.
 * @param {Query} query
 */
function periodBefore(query) {
  const { from, to } = range(query);
  const rounding = roundingOfStart(query);
  const start = clockAt(from);
  const last = shownAt(to);
  const isWhole = (/** @type {(shown: number) => number} */ periodOf) => !isRelative(query) && rounding === undefined &&
    [from, to + 1].every((time) => periodOf(shownAt(time - 1)) !== periodOf(shownAt(time)));
  const months = isWhole(monthOf) ? 1 : rounding?.months;
  if (months !== undefined) return monthsEarlier(from, roundUp(monthOf(last) - monthOf(start) + 1, months));
  const span = isWhole((shown) => Math.floor(shown / units.d)) ? units.d : rounding?.span;
  if (span === undefined) return earlierBy(from, to - from);
  if (span < units.d) return earlierBy(from, roundUp(to + 1 - from, span));
  return daysEarlier(from, roundUp(last + 1 - start, span));
}

/** @type {(n: number, multiple: number) => number} */
const roundUp = (n, multiple) => Math.ceil(n / multiple) * multiple;

/**
 * monthOf counts the months since January 1970.
 * @param {number} shown what clocks show, as from shownAt
 */
export function monthOf(shown) {
  const date = new Date(shown);
  return 12 * (date.getUTCFullYear() - 1970) + date.getUTCMonth();
}

/**
 * monthStart is the inverse of monthOf.
 * @param {number} month
 */
export const monthStart = (month) => Date.UTC(1970, month);

/**
 * earlierBy leaves the first millisecond of the current range to that.
 * @type {(from: number, distance: number) => Period}
 */
function earlierBy(from, distance) {
  return { from: from - distance, endOf: (end) => end - distance - Number(end - distance === from), byClock: false };
}

/** @type {(from: number, distance: number) => Period} */
const daysEarlier = (from, distance) => onClocks(from, (shown) => shown - distance);

/**
 * monthsEarlier keeps the day and the time. If the earlier month lacks that day, it is taken whole.
 * @type {(from: number, count: number) => Period}
 */
const monthsEarlier = (from, count) => onClocks(from, (shown) => {
  const month = monthOf(shown);
  return Math.min(monthStart(month - count) + shown - monthStart(month), monthStart(month - count + 1));
});

/**
 * onClocks shifts the exclusive end of a range, so that a whole day or month corresponds to a whole one.
 * @type {(from: number, back: (shown: number) => number) => Period}
 */
function onClocks(from, back) {
  const shift = (/** @type {number} */ time) => whenShown(back(clockAt(time)));
  return { from: shift(from), endOf: (end) => shift(end + 1) - 1, byClock: true };
}

/**
 * clockAt is shownAt, but midnight for the start of a day on which the clocks skip that time.
 * @param {number} time
 */
function clockAt(time) {
  const unchanged = shownAt(time - 1) + 1;
  return unchanged % units.d === 0 && unchanged < shownAt(time) ? unchanged : shownAt(time);
}
