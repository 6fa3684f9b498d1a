// @ts-check
// Counts the series that a limit has removed from a result.

import { request, url } from "./api.js";
import { isAggregate, isTimeWeighted } from "./functions.js";
import { count } from "./pager.js";
import { iso, range } from "./range.js";
import { chartRange, endOf, expandInstant, linesMax } from "./request.js";
import { groupLabels, quoteLabel, selectorOf } from "./selector.js";

/**
 * isTruncation reports whether a warning of PromQL says that the result has reached its limit.
 * @param {string} warning
 */
export const isTruncation = (warning) => warning.includes("truncated");

/**
 * omissionOf returns a warning if a result lacks series.
 * @param {Query} query
 * @param {{shown: number, received: number, truncated: boolean}} result
 * @param {AbortSignal} signal
 * @returns {Promise<string | undefined>}
 */
export async function omissionOf(query, { shown, received, truncated }, signal) {
  const isFull = truncated || (isAggregate(query) && query.by !== "" && received === linesMax(query));
  const total = isFull ? await totalOf(query, signal).catch(() => NaN) : received;
  if (total <= shown) return undefined;
  const advice = shown < linesMax({ ...query, top: "all" }) ? "Set Lines to all." : "Narrow the query.";
  const rest = `${count(shown)} are shown and exported, ${truncated ? "and others may be higher" : "the highest"}.`;
  if (!Number.isNaN(total)) return `${count(total - shown)} of ${count(total)} series are missing: ${rest} ${advice}`;
  const missing = truncated ? `At least ${count(received + 1 - shown)} series are` : "Series may be";
  return `${missing} missing: ${rest} ${advice}`;
}

/**
 * totalOf returns the number of series without a limit, or NaN for a range query, whose steps differ in their series.
 * @param {Query} query
 * @param {AbortSignal} signal
 */
async function totalOf(query, signal) {
  if (!isAggregate(query)) return query.view === "" ? NaN : countSeries(expandInstant(query), endOf(query), signal);
  if (isTimeWeighted(query)) return NaN; // also has groups without samples in the range
  const { from, to } = query.view === "" ? chartRange(query) : range(query);
  const labels = groupLabels(query).map(quoteLabel).join(",");
  return countSeries(`sum by (${labels}) (count_over_time(${selectorOf(query)}[${to - from + 1}ms]))`, to, signal);
}

/**
 * @param {string} promql
 * @param {number} time
 * @param {AbortSignal} signal
 */
async function countSeries(promql, time, signal) {
  const path = url("/api/v1/query", [["query", `count(${promql}\n)`], ["time", iso(time)]]);
  const { data } = await request(path, { signal });
  return Number(data.result[0]?.value[1]);
}
