// @ts-check
// The series that a limit has removed from a result.

import { request, url } from "../base/api.js";
import { count } from "../base/format.js";
import { keepsBothEnds } from "./extremes.js";
import { iso } from "./range.js";
import { linesMax } from "./request.js";

/**
 * isTruncation reports whether a warning of PromQL says that the result has reached its limit.
 * @param {string} warning
 */
export const isTruncation = (warning) => warning.includes("truncated");

/**
 * omissionOf returns a warning if a result lacks series.
 * @param {Query} query
 * @param {{shown: number, received: number, total: number, truncated: boolean, hasOthers?: boolean}} result whose total
 *   may be NaN
 */
export function omissionOf(query, { shown, received, total, truncated, hasOthers }) {
  if (total <= shown) return undefined;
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
