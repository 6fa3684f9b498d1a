// @ts-check
// A comparison: the query for the earlier period, and where its values go on the chart's axis.

import { isLocal, monthsIn, windowAt } from "../base/calendar.js";
import { milliseconds, units } from "../base/format.js";
import { shownAt, whenShown } from "../base/zone.js";
import { hasWindows } from "./languages.js";
import { earlierPeriodOf, monthOf, monthStart } from "./periods.js";
import { elapsedEnd, range, resolved } from "./range.js";
import { fillVariables, rangeEndOf, rangeVariables, widthOf, windowOf } from "./windows.js";

/** @typedef {(time: number) => number} Shift */

/** By the parameter compare. */
export const comparisons = new Map([
  ["period", "the period before"], ["1d", "a day before"], ["1w", "a week before"], ["4w", "4 weeks before"],
]);

/** @param {Query} chart */
export const canCompare = ({ view }) => view === "" || view === "stat";

/**
 * comparisonOf names the period that a chart is compared with, if there is one.
 * @param {Query} chart
 */
export const comparisonOf = (chart) => (canCompare(chart) ? comparisons.get(chart.compare) : undefined);

const ownWindows = /\b(date_?trunc|time_bucket|date_bin)\s*\(|\bevery\s*:=\s*[^$\s]/i;

/**
 * obstacleOf says why the earlier values of a query would not correspond to the current ones, if that is so.
 * @param {Query} query
 */
export function obstacleOf(query) {
  const isSQL = query.mode === "sql";
  if (isSQL && !(/\$to\b/.test(query.sql) && /\$from\b|\bpromql\(/i.test(query.sql))) {
    return "The statement must select its times with $from and $to.";
  }
  if (query.view !== "") return undefined;
  if (isSQL && ownWindows.test(query.sql)) return "The statement must take its windows from $bucket.";
  if (query.compare === "period" || (isSQL && !hasWindows(query))) return undefined;
  const window = windowOf(query);
  const linesUp = !(window in monthsIn) && milliseconds(query.compare) % widthOf(window) === 0;
  return linesUp ? undefined : `Windows of ${window} do not line up with it. Choose a window such as 1h or 1d.`;
}

/**
 * placementOf puts the first window of the earlier period on that of the current one, and so on. Whole days keep their
 * time of day over a change of the clocks, so forward returns NaN in an hour that only the earlier day has, and nearest
 * a time that another value has too. Long steps of PromQL are fixed in UTC.
 * @param {Query} query
 * @param {import("./periods.js").Period} period
 * @returns {{ forward: Shift, nearest?: Shift }}
 */
function placementOf(query, period) {
  const window = windowOf(query);
  const width = widthOf(window);
  const inWindows = hasWindows(query);
  const isOnClocks = inWindows && (isLocal(window) || window in monthsIn);
  const keepsClock = period.byClock && (inWindows || query.mode === "sql" || units.h % width === 0);
  const startOf = (/** @type {number} */ time) => (inWindows ? windowAt(time, window).start : time - (time % width));
  const starts = [range(query).from, period.from].map(startOf);
  const [first, earlierFirst] = isOnClocks || keepsClock ? starts.map(shownAt) : starts;
  if (window in monthsIn) {
    const months = monthOf(first) - monthOf(earlierFirst);
    return { forward: (time) => whenShown(monthStart(monthOf(shownAt(time)) + months)) };
  }
  const distance = milliseconds(query.compare) || Math.round((first - earlierFirst) / width) * width;
  /** @type {Shift} */
  const nearest = (time) => whenShown(shownAt(time) + distance);
  // Such a window exists on both days, even if the clocks skip its first hour.
  if (isOnClocks) return { forward: (time) => startOf(nearest(time)) };
  if (!keepsClock) return { forward: (time) => time + distance };
  /** @type {Shift} */
  const forward = (time) => {
    const later = nearest(time);
    return whenShown(shownAt(time)) === time && shownAt(later) - shownAt(time) === distance ? later : NaN;
  };
  return { forward, nearest };
}

/**
 * cached calls a shift once for each quarter of an hour, within which no clocks change. Reading them is slow.
 * @param {Shift} shift
 * @returns {Shift}
 */
function cached(shift) {
  const distances = new Map();
  return (time) => {
    const start = time - (time % (15 * units.m));
    if (!distances.has(start)) distances.set(start, shift(time) - time);
    return time + distances.get(start);
  };
}

/**
 * earlierOf returns the query for the earlier period, with the same window, and the shift of its times. If the
 * range has not ended yet, the earlier one is cut likewise: today until noon is compared with yesterday until noon.
 * @param {Query} query
 * @returns {{ query: Query, forward: Shift, nearest: Shift }}
 */
export function earlierOf(query) {
  const period = earlierPeriodOf(query);
  const until = (/** @type {number} */ end) => resolved(query, { from: period.from, to: period.endOf(end) });
  const promql = query.promql.replace(rangeVariables, (variable) => fillVariables(variable, until(rangeEndOf(query))));
  const window = windowOf(query);
  const earlier = { ...until(elapsedEnd(query)), promql, window, commonWindow: window };
  const { forward, nearest = forward } = placementOf(query, period);
  return { query: earlier, forward: cached(forward), nearest };
}
