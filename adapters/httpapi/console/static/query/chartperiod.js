// @ts-check
// The calendar period that each value of a chart stands for.

import { windowAt } from "../base/calendar.js";
import { roundingOf } from "../base/calendartime.js";
import { isCalendarPeriod, periods } from "../promql/periodcall.js";
import { functionOf, isAggregate, isRunning } from "./functions.js";
import { hasWindows } from "./languages.js";
import { range, roundingOfStart } from "./range.js";
import { reducerOf } from "./reduce.js";

/** Matches the variable for the time range as the length of a range. */
export const everyWholeRange = /\[(?:\$__range|\$\{__range\})\]/g;

/**
 * calendarPeriodOf returns the period of a running total, the window of a chart, or the range of a stat or table, if
 * that is a day, week, month or year. Otherwise it returns "".
 * @param {Query} query
 */
export function calendarPeriodOf(query) {
  if (isRunning(query)) return query.period;
  const takesWindows = isAggregate(query) || (query.mode === "promql" && hasWindows(query));
  if (query.view === "") return takesWindows && isCalendarPeriod(query.window) ? query.window : "";
  if (functionOf(query) === "last") return ""; // the latest value is the same in any range, and outlasts a period
  const takesRange = takesWindows || (query.mode === "promql" && query.promql.search(everyWholeRange) >= 0);
  return takesRange && !reducerOf(query) ? periodOfRange(query) : "";
}

/**
 * periodOfRange returns the period that a time range such as "this month" or "yesterday" names, or "".
 * @param {Query} query
 */
function periodOfRange(query) {
  const { from, to } = range(query);
  const { months, span } = roundingOfStart(query) ?? {};
  return Object.keys(periods).find((period) => {
    const rounding = roundingOf(periods[period].from);
    return rounding?.months === months && rounding?.span === span && to < windowAt(from, period).end;
  }) ?? "";
}
