// @ts-check
// Writes time ranges for readers: with plain dates, where the times of day would add nothing.

import { windowAt } from "../base/calendar.js";
import { moment, period, units } from "../base/format.js";

/** @param {number} time */
const isMidnight = (time) => windowAt(time, "1d").start === time;

/** @param {number} time */
const dateOf = (time) => period({ start: time, end: time }, "1d");

/**
 * daysText names the first and the last day of a range.
 * @param {TimeRange} range
 */
export const daysText = ({ from, to }) => [...new Set([from, to].map(dateOf))].join(" – ");

/** @param {TimeRange} range */
export function rangeText({ from, to }) {
  return isMidnight(from) && isMidnight(to + 1) ? daysText({ from, to }) : `${moment(from)} – ${moment(to)}`;
}

/**
 * newestText names the end of all samples, which is the second after the newest one.
 * @param {number} end
 */
export const newestText = (end) => (isMidnight(end - units.s) ? dateOf(end) : moment(end));
