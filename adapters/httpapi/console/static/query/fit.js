// @ts-check
// Fits a chart to its samples where nobody has chosen: its time range, its zone and its function.

import { now, request, url } from "../base/api.js";
import { windowAt } from "../base/calendar.js";
import { milliseconds, units } from "../base/format.js";
import { anyOf, matcher } from "../promql/selector.js";
import { functionOf, groupedFunctions } from "./functions.js";
import { languageOf, metricsOf, namesAllMetrics } from "./languages.js";
import { calendar, hasInput, hasRange, iso, queries, range, together } from "./query.js";
import { isOpen } from "./range.js";
import { measureSpacing } from "./spacing.js";

/** @typedef {{from: string, to: string}} Ends of a time range, as in a URL */

const shorterSpans = ["12h", "6h", "2h", "1h", "30m", "15m", "5m", "2m"];
const wholeRangeMin = 5 * units.m;
const metricsMax = 100; // whose first and last samples are read
const datesChecked = 100; // of the oldest samples of a metric
const deadline = 10; // seconds; the charts wait for it

/** @param {string[]} metrics */
const selectorFor = (metrics) => `{${matcher({ key: "__name__", comparison: "=~", value: anyOf(metrics) })}}`;

/** @param {string} span */
const last = (span) => ({ from: now() - milliseconds(span), to: now() });

/**
 * hasSeries reports whether a selector matches a series in a range. It reads no samples.
 * @param {string} selector
 * @param {TimeRange} range
 * @param {AbortSignal} signal
 */
async function hasSeries(selector, { from, to }, signal) {
  const parameters = [["match[]", selector], ["start", iso(from)], ["end", iso(to)], ["limit", 1]];
  const { data } = await request(url("/api/v1/series", parameters), { signal, deadline });
  return data.length > 0;
}

/**
 * isRecent reports whether one of the metrics has a series in the last span.
 * @param {string[]} metrics
 * @param {string} span
 * @param {AbortSignal} signal
 */
export async function isRecent(metrics, span, signal) {
  return metrics.length > 0 && await hasSeries(selectorFor(metrics), last(span), signal);
}

/**
 * isMonitored is like isRecent for one metric, but also true if its jobs are still scraped and all targets are down.
 * @param {string} metric
 * @param {string} span
 * @param {AbortSignal} signal
 */
export async function isMonitored(metric, span, signal) {
  if (await isRecent([metric], span, signal)) return true;
  const path = url("/api/v1/label/job/values", [["match[]", selectorFor([metric])]]);
  const { data: jobs } = await request(path, { signal, deadline });
  return hasSeries(`up{${matcher({ key: "job", comparison: "=~", value: anyOf(jobs) })}}`, last(span), signal);
}

/**
 * youngRange returns a range shorter than span that has all samples of metrics that have just begun, or else null.
 * @param {string[]} metrics
 * @param {string} span
 * @param {AbortSignal} signal
 * @returns {Promise<Ends | null>}
 */
export async function youngRange(metrics, span, signal) {
  if (metrics.length === 0) return null;
  const from = last(span).from - units.d; // the end of an outage is no beginning
  let ends = null;
  for (const shorter of shorterSpans.filter((text) => milliseconds(text) < milliseconds(span))) {
    if (await hasSeries(selectorFor(metrics), { from, to: last(shorter).from }, signal)) return ends;
    ends = { from: `-${shorter}`, to: "" };
  }
  return await isRecent(metrics, span, signal) ? ends : null;
}

/**
 * metricsIn returns the stored metrics that a chart reads.
 * @param {Query} chart
 * @param {AbortSignal} [signal]
 * @returns {Promise<string[]>}
 */
export async function metricsIn(chart, signal) {
  const selectors = queries(chart).filter(hasInput).flatMap((query) => languageOf(query).metricSelectors(query));
  if (selectors.length === 0) return [];
  const path = url("/api/v1/label/__name__/values", [...new Set(selectors)].map((text) => ["match[]", text]));
  return (await request(path, { signal, deadline, also: 400 })).data ?? []; // running an invalid query says more
}

/**
 * @param {string} metric
 * @param {AbortSignal} [signal]
 */
async function newestTime(metric, signal) {
  const sample = await request(`/metrics/${encodeURIComponent(metric)}`, { signal, deadline, also: 404 });
  return Date.parse(sample?.timestamp);
}

/**
 * @param {string} metric
 * @param {number} limit
 * @param {AbortSignal} [signal]
 */
async function oldestTimes(metric, limit, signal) {
  const path = url("/samples", [["metric", metric], ["limit", limit]]);
  /** @type {{text: string}} */
  const { text } = await request(path, { signal, deadline, also: 404, raw: true });
  return text.split("\n").filter(Boolean).map((line) => Date.parse(JSON.parse(line).timestamp));
}

/**
 * hasDates reports whether the metrics of a chart hold plain dates. Those are stored as midnight in UTC, and so keep
 * their day only in that zone.
 * @param {Query} chart
 * @param {AbortSignal} [signal]
 */
export const hasDates = async (chart, signal) => (await newestDates(chart, signal)).length > 0;

/**
 * newestDates returns the date of each metric's newest row, or nothing unless all metrics hold plain dates.
 * @param {Query} chart
 * @param {AbortSignal} [signal]
 */
export async function newestDates(chart, signal) {
  const isDate = (/** @type {number} */ time) => time % units.d === 0;
  const dates = [];
  for (const metric of (await metricsIn(chart, signal)).slice(0, metricsMax)) {
    const newest = await newestTime(metric, signal);
    if (!isDate(newest) || !(await oldestTimes(metric, datesChecked, signal)).every(isDate)) return [];
    dates.push(newest);
  }
  return dates;
}

/**
 * endsOf returns the times of a metric's oldest and newest sample. The native API omits histograms, so theirs is a
 * range until now, before which the index has no series.
 * @param {string} metric
 * @param {AbortSignal} signal
 */
async function endsOf(metric, signal) {
  const [[oldest], newest] = await Promise.all([oldestTimes(metric, 1, signal), newestTime(metric, signal)]);
  if (oldest <= newest) return [oldest, newest];
  let age = units.h;
  while (age < now() && await hasSeries(selectorFor([metric]), { from: 0, to: now() - age }, signal)) age *= 2;
  return [Math.max(0, now() - age), now()];
}

/**
 * wholeRange returns the range from the oldest sample of the metrics to their newest, or null if there is none. A long
 * one begins at midnight, so that its first day is not partial.
 * @param {string[]} metrics that exist
 * @param {AbortSignal} signal
 * @returns {Promise<Ends | null>}
 */
export async function wholeRange(metrics, signal) {
  if (metrics.length > metricsMax) throw new Error(`Choose a time range for more than ${metricsMax} metrics.`);
  const times = (await Promise.all(metrics.map((metric) => endsOf(metric, signal)))).flat();
  if (times.length === 0) return null;
  const to = windowAt(Math.max(...times), "1s").end;
  const from = Math.min(...times, to - wholeRangeMin);
  return { from: iso(windowAt(from, to - from > 2 * units.d ? "1d" : "1s").start), to: iso(to) };
}

/**
 * measureExtent finds the open ends of a chart's time range.
 * @param {Query} chart
 * @param {AbortSignal} signal
 */
export async function measureExtent(chart, signal) {
  if (!isOpen(chart)) return;
  const ends = await wholeRange(await metricsIn(chart, signal), signal);
  const from = chart.mode === "sql" ? iso(0) : "-1h"; // SQL has tables that name no metric
  Object.assign(chart.extent, range(ends ?? { from, to: "" }));
}

/**
 * overAllData returns a chart for all samples. It keeps a calendar window; a shorter one may give too many points.
 * @param {Query} chart
 */
export const overAllData = (chart) =>
  ({ ...chart, span: "all", from: "", to: "", window: chart.window in calendar ? chart.window : "auto" });

/**
 * historyOf returns a chart over the whole range of its metrics if it has no chosen range and they have no recent
 * samples, or else null. A table, a stat and a chart that refreshes are about the present, and stay there.
 * @param {Query & {hasSpan: boolean, refresh: string}} chart
 * @param {AbortSignal} signal
 */
export async function historyOf(chart, signal) {
  if (hasRange(chart) || chart.view !== "" || chart.refresh !== "") return null;
  const all = queries(chart);
  const metrics = all.flatMap(metricsOf);
  if (!all.every(namesAllMetrics) || await isRecent(metrics, chart.span, signal)) return null;
  return (await metricsIn(chart, signal)).length > 0 ? overAllData(chart) : null;
}

/**
 * withQuantiles returns a chart with a quantile in place of each native histogram, which has no line, or else null.
 * @param {Query} chart
 */
export async function withQuantiles(chart) {
  const all = queries(chart);
  const plain = all.filter((query) => [...groupedFunctions].flat().includes(functionOf(query)));
  const spacings = await Promise.all(plain.map(measureSpacing));
  const histograms = plain.filter((_, i) => spacings[i].histogram);
  if (histograms.length === 0 || chart.view !== "") return null;
  return together(all.map((query) => (histograms.includes(query) ? { ...query, agg: "series_p95" } : query)));
}

/**
 * afterEdit returns an edited chart without what was fitted to metrics that it no longer has.
 * @param {Query} before
 * @param {Query} after
 */
export function afterEdit(before, after) {
  const [old, current] = [before, after].map((chart) => queries(chart).flatMap(metricsOf));
  if (current.length === 0 || current.some((metric) => old.includes(metric))) return after;
  const refits = after.span === "all" && old.length > 0 && after.mode !== "sql";
  return { ...after, zone: "", ...(refits && { span: "", hasSpan: false }) };
}
