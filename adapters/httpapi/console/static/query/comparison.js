// @ts-check
// The times of a comparison: which earlier period belongs to a query, and where its values go on the chart's axis.

import { isLocal, monthsIn, windowAt } from "../base/calendar.js";
import { milliseconds, units } from "../base/format.js";
import { shownAt, whenShown } from "../base/zone.js";
import { hasWindows } from "./languages.js";
import { elapsedEnd, isRelative, range, resolved } from "./range.js";
import { fillVariables, rangeEndOf, rangeVariables, widthOf, windowOf } from "./windows.js";

/** @typedef {(time: number) => number} Shift */

/** By the parameter compare. */
const labels = new Map([["1d", "a day before"], ["1w", "a week before"], ["4w", "4 weeks before"]]);

export const comparisonChoices = [["", "nothing"], ...labels];

/** @param {Query} chart */
export const canCompare = ({ view }) => view === "" || view === "stat";

/**
 * comparisonOf names the period that a chart is compared with, if there is one.
 * @param {Query} chart
 */
export const comparisonOf = (chart) => (canCompare(chart) ? labels.get(chart.compare) : undefined);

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
  if (isSQL && !hasWindows(query)) return undefined;
  const window = windowOf(query);
  const linesUp = !(window in monthsIn) && milliseconds(query.compare) % widthOf(window) === 0;
  return linesUp ? undefined : `Windows of ${window} do not line up with it. Choose a window such as 1h or 1d.`;
}

/**
 * shiftsOf keeps the time of day over a change of the clocks, so forward returns NaN in an hour that only the earlier
 * day has. Long steps of PromQL are fixed in UTC, and move by days of 24 hours. So does a range that is too short to
 * keep its order otherwise.
 * @param {Query} query
 * @returns {{ back: Shift, forward: Shift }}
 */
function shiftsOf(query) {
  const distance = milliseconds(query.compare);
  /** @type {Shift} */
  const back = (time) => whenShown(shownAt(time) - distance);
  const { from, to } = range(query);
  const hasFixedSteps = query.view === "" && query.mode === "promql" && !hasWindows(query);
  if ((hasFixedSteps && units.h % widthOf(windowOf(query)) !== 0) || back(from) >= back(to)) {
    return { back: (time) => time - distance, forward: (time) => time + distance };
  }
  const window = windowOf(query);
  if (hasWindows(query) && isLocal(window)) { // which exists on both days, even if the clocks skip its first hour
    return { back, forward: (time) => windowAt(whenShown(shownAt(time) + distance), window).start };
  }
  /** @type {Shift} */
  const forward = (time) => {
    const later = whenShown(shownAt(time) + distance);
    return back(later) === time && shownAt(later) - shownAt(time) === distance ? later : NaN;
  };
  return { back, forward };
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
 * @returns {{ query: Query, forward: Shift }}
 */
export function earlierOf(query) {
  const { back, forward } = shiftsOf(query);
  const { from, to } = range(query);
  const keepsLength = query.view !== "" && isRelative(query); // as "the last hour" does
  const start = keepsLength ? back(to) - (to - from) : back(from);
  const until = (/** @type {number} */ end) => resolved(query, { from: start, to: back(end) });
  const promql = query.promql.replace(rangeVariables, (variable) => fillVariables(variable, until(rangeEndOf(query))));
  const window = windowOf(query);
  const earlier = { ...until(elapsedEnd(query)), promql, window, commonWindow: window };
  return { query: earlier, forward: cached(forward) };
}
