// @ts-check
// The series that a limit has removed from a result.

import { request, url } from "../base/api.js";
import { count } from "../base/format.js";
import { keepsBothEnds } from "./extremes.js";
import { hasTop } from "./look.js";
import { iso } from "./range.js";
import { linesMax } from "./request.js";

/**
 * isTruncation reports whether a warning of PromQL says that the result has reached its limit.
 * @param {string} warning
 */
export const isTruncation = (warning) => warning.includes("truncated");

/**
 * The numbers of a result's series. The total may be NaN.
 * @typedef {{shown: number, received: number, total: number, truncated: boolean, hasOthers?: boolean}} Counts
 */

/**
 * topOf returns "Top 10 of 583" if a result has the highest series, and lacks the others by its author's choice.
 * @param {Query} query
 * @param {Counts} counts
 */
export function topOf(query, { shown, total, truncated }) {
  if (total <= shown || truncated || !hasTop(query)) return undefined;
  return Number.isNaN(total) ? `Top ${count(shown)}` : `Top ${count(shown)} of ${count(total)}`;
}

/**
 * topsOf returns the different texts of topOf that the results of a chart have.
 * @param {{ top?: string }[]} results
 */
export const topsOf = (results) => [...new Set(results.flatMap(({ top }) => top ?? []))];

/**
 * omissionOf returns a warning if a result lacks series for another reason.
 * @param {Query} query
 * @param {Counts} counts
 */
export function omissionOf(query, counts) {
  const { shown, received, total, truncated, hasOthers } = counts;
  if (total <= shown || topOf(query, counts) !== undefined) return undefined;
  const advice = shown < linesMax({ ...query, top: "all" }) ? "Under Options, set Series to all." : "Narrow the query.";
  if (hasOthers) {
    const others = Number.isNaN(total) ? `All but ${count(shown)}` : `${count(total - shown)} of ${count(total)}`;
    return `${others} series are added up as Others${truncated ? ", and may be higher than those shown" : ""}.`;
  }
  const kept = keepsBothEnds(query) ? "the highest and the lowest" : "the highest";
  const rest = `${count(shown)} are shown and exported, ${truncated ? "and others may be higher or lower" : kept}.`;
  if (!Number.isNaN(total)) return `${count(total - shown)} of ${count(total)} series are missing: ${rest} ${advice}`;
  const missing = truncated ? `At least ${count(received + 1 - shown)} series are` : "Series may be";
  return `${missing} missing: ${rest} ${advice}`;
}

/**
 * @param {string} promql
 * @param {number} time
 * @param {AbortSignal} signal
 */
export async function countSeries(promql, time, signal) {
  const path = url("/api/v1/query", [["query", `count(${promql}\n)`], ["time", iso(time)]]);
  const { data } = await request(path, { signal });
  return Number(data.result[0]?.value[1]);
}
