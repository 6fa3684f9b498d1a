// @ts-check
// The time range for rows with plain dates. The total of a day lies at its midnight in UTC, but is mostly imported
// after its end.

import { windowAt } from "../base/calendar.js";
import { units } from "../base/format.js";
import { shownAt, zoneName } from "../base/zone.js";
import { comparisonOf } from "./comparison.js";
import { newestDates } from "./fit.js";
import { isTimeWeighted } from "./functions.js";
import { iso, isRelative, range } from "./range.js";
import { windowOf } from "./windows.js";

/** @typedef {Query & { remarks?: string[], commonWindow?: string }} Fitted */

/**
 * fitToDates lets a range end with yesterday while today has no row. Otherwise 7d would have six days, and an earlier
 * period one more. It ends no earlier than that, and only for plain dates, so that what has stopped looks stopped.
 * @param {Query} query whose range is resolved
 * @param {AbortSignal} signal
 * @returns {Promise<Fitted>}
 */
export async function fitToDates(query, signal) {
  const { from, to } = range(query);
  const today = dateOf(query.resolvedAt ?? 0);
  const isCompared = comparisonOf(query) !== undefined;
  const slides = isRelative(query) && to - from >= units.d;
  const mayEndEarly = (isCompared || slides) && from < dayOf(today) && to >= today && !isTimeWeighted(query);
  const missesDays = query.rounding !== undefined && shownAt(from) < from; // west of UTC, rows are on the day before
  if (!(mayEndEarly || missesDays) || !mayHaveDates(query)) return query;
  try {
    const dates = await newestDates(query, signal);
    const remarks = dates.length > 0 && missesDays ?
      [`These rows have plain dates, which are a day early in ${zoneName()}. Choose the zone UTC.`] : [];
    if (!mayEndEarly || dates.every((date) => date >= today)) return { ...query, remarks };
    if (isCompared) remarks.push("Today has no row yet, so both periods end with yesterday.");
    const fitted = slides ? fromFirstDay(query) : query;
    if (!isCompared) return { ...fitted, remarks };
    const end = dayOf(today) - 1;
    return { ...fitted, remarks, resolvedAt: end, ...(slides && { to: iso(end) }) };
  } catch (failure) {
    const { message } = /** @type {Error} */ (failure);
    return { ...query, remarks: [`If these are rows with plain dates, a day may be missing: ${message}`] };
  }
}

/**
 * dateOf returns the time of the rows that have the date of a time.
 * @param {number} time
 */
const dateOf = (time) => time - (time % units.d);

/** @param {number} time */
const dayOf = (time) => windowAt(time, "1d").start;

/**
 * mayHaveDates spares scraped metrics the requests that find out. The spacing of some queries is not measured.
 * @param {Query} query
 */
function mayHaveDates(query) {
  const { interval } = query.spacing;
  if (interval > 0) return interval >= units.d;
  return query.mode !== "promql" || comparisonOf(query) !== undefined || /(sum|count)_over_time/.test(query.promql);
}

/**
 * fromFirstDay returns a query that includes the rows of the day on which its range begins.
 * @param {Query} query
 * @returns {Fitted}
 */
function fromFirstDay(query) {
  const window = windowOf(query);
  const from = iso(dayOf(dateOf(range(query).from)));
  return { ...query, from, relative: false, rounding: { span: units.d }, window, commonWindow: window };
}
