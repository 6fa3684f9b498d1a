// @ts-check
// A running total of the form. Its chart requests the windows from the start of the first period, and adds them up.

import { windowAt } from "../base/calendar.js";
import { isRunning } from "./functions.js";
import { elapsedEnd, range } from "./range.js";

/**
 * firstTimeOf returns the time from which a query of the form needs samples.
 * @param {Query} query
 */
export function firstTimeOf(query) {
  const { from } = range(query);
  return isRunning(query) ? windowAt(query.view === "" ? from : elapsedEnd(query), query.period).start : from;
}

/**
 * runningPoints returns the total of each window's period up to the end of that window, for the windows of the range
 * that have begun.
 * @param {(number | null)[][]} points with the start and the total of each window since firstTimeOf
 * @param {Query} query
 * @param {string} window
 */
export function runningPoints(points, query, window) {
  const first = windowAt(range(query).from, window).start;
  const last = elapsedEnd(query);
  /** @type {[number, number][]} */
  const running = [];
  let total = 0;
  let periodEnd = -Infinity;
  for (const [start, value] of points) {
    const time = Number(start);
    if (time >= periodEnd) {
      total = 0;
      periodEnd = windowAt(time, query.period).end;
    }
    total += value ?? 0;
    if (time >= first && time <= last) running.push([time, total]);
  }
  return running;
}
