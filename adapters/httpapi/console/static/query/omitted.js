// @ts-check
// The series that a limit has removed from a result.

import { request, url } from "../base/api.js";
import { count } from "../base/format.js";
import { groupLabels, quoteLabel, selectorOf } from "../promql/selector.js";
import { bothEnds, keepsBothEnds } from "./extremes.js";
import { isAggregate, isTimeWeighted } from "./functions.js";
import { iso, range } from "./range.js";
import { aggregateRequest, chartRange, endOf, expandInstant, linesMax } from "./request.js";

/**
 * isTruncation reports whether a warning of PromQL says that the result has reached its limit.
 * @param {string} warning
 */
export const isTruncation = (warning) => warning.includes("truncated");

/**
 * withLowest returns a full response of /aggregate with the bottom groups in place of the lower half of the top ones,
 * and the further requests that this took.
 * @param {{groups?: {tags: object}[]}} response
 * @param {Query} query
 * @param {AbortSignal} signal
 */
export async function withLowest(response, query, signal) {
  const { groups: top = [] } = response;
  if (!keepsBothEnds(query) || top.length < linesMax(query)) return { response, further: [] };
  const sent = aggregateRequest(query, "bottom");
  /** @type {{groups: {tags: object}[]}} */
  const { groups: bottom } = await request(sent.path, { signal });
  const known = new Map(top.map((group) => [JSON.stringify(group.tags), group]));
  const lowest = bottom.map((group) => known.get(JSON.stringify(group.tags)) ?? group);
  const kept = new Set(bothEnds({ highest: top, lowest }, top.length));
  const groups = [...new Set([...top, ...lowest.reverse()])].filter((group) => kept.has(group));
  return { response: { ...response, groups }, further: [sent] };
}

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
  const advice = shown < linesMax({ ...query, top: "all" }) ? "Under Options, set Series to all." : "Narrow the query.";
  const kept = keepsBothEnds(query) ? "the highest and the lowest" : "the highest";
  const rest = `${count(shown)} are shown and exported, ${truncated ? "and others may be higher or lower" : kept}.`;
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
