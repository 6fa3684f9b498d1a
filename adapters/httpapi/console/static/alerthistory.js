// @ts-check
// The History view of the Alerts page: when alerts fired and for how long, as the series ALERTS has recorded it.

import { analyzeIfValid } from "./analysis.js";
import { now, request, url } from "./api.js";
import { el, every, update } from "./dom.js";
import { dateTick, duration, milliseconds, units } from "./format.js";
import { isTruncation } from "./omitted.js";
import { count, counted } from "./pager.js";
import { iso, range, read } from "./query.js";
import { timeline } from "./timeline.js";
import { canRefresh, timeRange } from "./times.js";
import { windows } from "./windows.js";
import { zoneName } from "./zone.js";

/**
 * @typedef {Record<string, string>} Labels
 * @typedef {{ activeAt: number, firedAt: number, endedAt: number, beganEarlier: boolean, address?: string }} Firing
 * @typedef {{ name: string, labels: Labels, alerts: Firing[] }} Series
 * @typedef {{ name: string, query: string, labels: Labels }} Rule
 */

const stepsMax = 3000;
const seriesMax = 5000;
const margin = 30 * units.m; // of a chart, before and after its alert

/**
 * @param {HTMLElement} root
 * @param {URLSearchParams} parameters
 * @param {AbortSignal} signal
 */
export function alertHistory(root, parameters, signal) {
  if (!parameters.has("span")) parameters.set("span", "1d");
  const time = read(parameters.toString());
  const go = (/** @type {Record<string, string>} */ { span, from, to, refresh }) => {
    if (!signal.aborted) location.assign(url("#/alerts", Object.entries({ view: "history", span, from, to, refresh })));
  };
  const list = el("div", { class: "history" }, el("p", { class: "note" }, "Loading…"));
  root.append(timeRange(time, go, [], []), list);
  const load = async () => {
    if (list.querySelector("details[open]") !== null) return; // somebody is reading it
    update(list, await historyOf(range(time), signal).catch(({ message }) => el("p", { class: "problem" }, message)));
  };
  const seconds = milliseconds(time.refresh) / 1000;
  if (seconds > 0 && canRefresh(time)) every(seconds, signal, load);
  else load();
}

/**
 * @param {TimeRange} chosen
 * @param {AbortSignal} signal
 */
async function historyOf({ from, to: end }, signal) {
  const to = Math.max(from, Math.min(end, Math.floor(now())));
  const step = windows.map(milliseconds).find((ms) => ms * stepsMax >= to - from) ?? units.w;
  const [{ series, warnings }, { data }] = await Promise.all([
    fetchFirings({ from, to }, step, signal),
    request("/api/v1/rules?type=alert&exclude_alerts=true", { signal, also: 403 }),
  ]);
  await addAddresses(series, data?.groups.flatMap((/** @type {{rules: Rule[]}} */ g) => g.rules) ?? [], to, signal);
  const problems = warnings.map((text) => el("p", { class: "alarm" },
    isTruncation(text) ? `Only ${count(seriesMax)} series are shown. Choose a shorter range.` : text));
  if (series.length === 0) return [...problems, el("p", { class: "note" }, "No alert fired in this range.")];
  const latest = (/** @type {Series} */ { alerts }) => alerts[alerts.length - 1];
  series.sort((a, b) => latest(b).firedAt - latest(a).firedAt);
  const sections = [...new Set(series.map(({ name }) => name))].map((name) => {
    const own = series.filter((one) => one.name === name);
    return el("section", {}, el("h2", {}, el("a", { href: latest(own[0]).address }, name)),
      timeline({ series: own, from, to }, { hasKey: false }));
  });
  const total = counted(series.flatMap(({ alerts }) => alerts).length, "alert");
  const ticks = [0, 1, 2, 3, 4].map((i) => el("span", {}, dateTick(from + (i * (to - from)) / 4, units.m)));
  return [
    el("p", { class: "note" }, `${total} fired, silenced or not · ${zoneName()} · resolution ${duration(step)}`),
    ...problems, el("div", { class: "axis soft", "aria-hidden": "true" }, ticks), ...sections,
  ];
}

/**
 * fetchFirings queries only the steps at which an alert begins (1) or ceases (0) to fire, so the response stays small.
 * @param {TimeRange} shown
 * @param {number} step
 * @param {AbortSignal} signal
 * @returns {Promise<{ series: Series[], warnings: string[] }>}
 */
async function fetchFirings({ from, to }, step, signal) {
  const start = to - Math.ceil((to - from) / step) * step;
  const selector = 'ALERTS{alertstate="firing"}';
  const [firing, before] = ["", ` offset ${step}ms`].map((offset) => // the range finds what began and ended in one step
    `group without (alertstate) (${selector}${offset} or last_over_time(${selector}[${step}ms]${offset}))`);
  const previous = `(${before} and on () vector(time()) > ${(start + 1) / 1000})`;
  const query = `(${firing} unless ${previous}) or (0 * ${previous} unless ${firing})`;
  const parameters = { query, start: iso(start), end: iso(to), step: step / 1000, limit: seriesMax };
  /** @type {{ data: { result: { metric: Labels, values: [number, string][] }[] }, warnings?: string[] }} */
  const { data, warnings = [] } = await request(url("/api/v1/query_range", Object.entries(parameters)), { signal });
  const series = data.result.map(({ metric: { alertname: name = "(no alertname)", ...labels }, values }) => {
    const times = [...values.map(([seconds]) => Math.round(seconds * 1000)), Infinity];
    const alerts = values.flatMap(([, value], i) => (value === "0" ? [] :
      { activeAt: times[i], firedAt: times[i], endedAt: times[i + 1], beganEarlier: times[i] === start }));
    return { name, labels, alerts };
  });
  return { series: series.filter(({ alerts }) => alerts.length > 0), warnings };
}

/**
 * addAddresses links each alert to the values that its rule compares, or to its state if the rule is gone.
 * @param {Series[]} series
 * @param {Rule[]} rules
 * @param {number} to
 * @param {AbortSignal} signal
 */
async function addAddresses(series, rules, to, signal) {
  const queries = series.map(({ name, labels }) => {
    const named = rules.filter((rule) => rule.name === name);
    const own = named.find((rule) => Object.entries(rule.labels).every(([key, value]) => labels[key] === value));
    return (own ?? named[0])?.query ?? `ALERTS{alertname=${JSON.stringify(name)}}`;
  });
  const compared = new Map();
  await Promise.all([...new Set(queries)].map(async (query) =>
    compared.set(query, (await analyzeIfValid(query, signal))?.comparison?.expr ?? query)));
  series.forEach(({ alerts }, i) => {
    for (const alert of alerts) {
      const ends = { from: iso(alert.firedAt - margin), to: iso(Math.min(to, alert.endedAt) + margin) };
      alert.address = url("#/explore", Object.entries({ mode: "promql", promql: compared.get(queries[i]), ...ends }));
    }
  });
}
