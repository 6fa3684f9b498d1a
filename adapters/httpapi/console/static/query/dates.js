// @ts-check
// Comparisons of rows with plain dates. The total of a day lies at its midnight, but is mostly imported after its end.

import { windowAt } from "../base/calendar.js";
import { units } from "../base/format.js";
import { comparisonOf } from "./comparison.js";
import { newestDates } from "./fit.js";
import { isTimeWeighted } from "./functions.js";
import { range } from "./range.js";

/**
 * untilLastDay lets a compared range end with yesterday while today has no row. Otherwise the earlier period would
 * have one day more. It ends no earlier than that, and only for plain dates, so that what has stopped looks stopped.
 * @param {Query} query whose range is resolved
 * @param {AbortSignal} signal
 * @returns {Promise<Query & { remark?: string }>}
 */
export async function untilLastDay(query, signal) {
  const { resolvedAt = 0, spacing: { interval } } = query;
  const hasTimes = interval > 0 && interval < units.d;
  if (comparisonOf(query) === undefined || hasTimes || isTimeWeighted(query)) return query;
  const today = resolvedAt - (resolvedAt % units.d); // the time of its rows
  const end = windowAt(today, "1d").start - 1;
  const { from, to } = range(query);
  if (from >= end || to < today) return query;
  try {
    if ((await newestDates(query, signal)).every((date) => date >= today)) return query;
    return { ...query, resolvedAt: end, remark: "Today has no row yet, so both periods end with yesterday." };
  } catch (failure) {
    const { message } = /** @type {Error} */ (failure);
    return { ...query, remark: `If these are rows with plain dates, the earlier period may have one more: ${message}` };
  }
}
