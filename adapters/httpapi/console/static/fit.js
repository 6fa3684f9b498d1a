// @ts-check
// Finds the time range that fits the samples, for charts whose range nobody has chosen.

import { now, request, url } from "./api.js";
import { windowAt } from "./calendar.js";
import { milliseconds, units } from "./format.js";
import { calendar, hasRange, iso, queries } from "./query.js";
import { anyOf, matcher, metricsOf, namesAllMetrics } from "./selector.js";

/** @typedef {{from: string, to: string}} Ends of a time range, as in a URL */

const shorterSpans = ["12h", "6h", "2h", "1h", "30m", "15m", "5m", "2m"];
const wholeRangeMin = 5 * units.m;
const metricsMax = 8; // whose first and last samples are read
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
 * wholeRange returns the range from the oldest sample of the metrics to their newest, or null if they have none. A long
 * one begins at midnight, so that its first day is not partial.
 * @param {string[]} metrics
 * @param {AbortSignal} signal
 * @returns {Promise<Ends | null>}
 */
export async function wholeRange(metrics, signal) {
  if (metrics.length === 0) return null;
  const options = { signal, deadline };
  /** @type {{data: string[]}} */
  const { data } = await request(url("/api/v1/label/__name__/values", [["match[]", selectorFor(metrics)]]), options);
  const paths = data.slice(0, metricsMax).flatMap((metric) =>
    [url("/samples", [["metric", metric], ["limit", 1]]), `/metrics/${encodeURIComponent(metric)}`]);
  const samples = await Promise.all(paths.map((path) => request(path, { ...options, also: 404 })));
  const times = samples.map((sample) => Date.parse(sample?.timestamp)).filter(Number.isFinite);
  if (times.length === 0) return null;
  const to = windowAt(Math.max(...times), "1s").end;
  const from = Math.min(...times, to - wholeRangeMin);
  return { from: iso(windowAt(from, to - from > 2 * units.d ? "1d" : "1s").start), to: iso(to) };
}

/**
 * overRange returns a chart for another range. It keeps a calendar window; a shorter one may give too many points.
 * @param {Query} chart
 * @param {Ends} ends
 */
export const overRange = (chart, ends) =>
  ({ ...chart, ...ends, window: chart.window in calendar ? chart.window : "auto" });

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
  const ends = await wholeRange(metrics, signal);
  return ends && overRange(chart, ends);
}
