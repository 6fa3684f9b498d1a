// @ts-check
// Reads from the series ALERTS when alerts fired, and finds their rules.

import { request, url } from "../base/api.js";
import { units } from "../base/format.js";
import { iso } from "../query/range.js";

/**
 * @typedef {Record<string, string>} Labels
 * @typedef {{ activeAt: number, firedAt: number, endedAt: number, beganEarlier: boolean, address?: string }} Firing
 * @typedef {{ name: string, labels: Labels }} Alert
 * @typedef {Alert & { alerts: Firing[] }} Series
 * @typedef {object} Rule
 * @property {string} name
 * @property {string} query
 * @property {Labels} labels
 * @property {Labels} [annotations]
 * @property {number} duration its "for", in seconds
 * @property {import("./rulevalues.js").Group} group
 */

export const seriesMax = 5000;
const lookback = 5 * units.m; // for which a sample lasts in PromQL

/**
 * fetchRules returns the alerting rules, or none if the token may not read them.
 * @param {AbortSignal} signal
 * @returns {Promise<Rule[]>}
 */
export async function fetchRules(signal) {
  /** @type {{ data?: { groups: { file: string, name: string, interval: number, rules: Rule[] }[] } }} */
  const { data } = await request("/api/v1/rules?type=alert&exclude_alerts=true", { signal, also: 403 });
  return (data?.groups ?? []).flatMap(({ file, name, interval, rules }) =>
    rules.map((rule) => ({ ...rule, group: { file, name, interval: Math.round(interval * 1000), queryOffset: 0 } })));
}

/**
 * rulesOf returns the rules that an alert may be of. Constant labels, such as the severity, tell some apart.
 * @param {Alert} alert
 * @param {Rule[]} rules
 */
export function rulesOf({ name, labels }, rules) {
  const named = rules.filter((rule) => rule.name === name);
  const matching = named.filter((rule) => Object.entries(rule.labels)
    .every(([key, value]) => value.includes("{{") || (labels[key] ?? "") === value));
  return matching.length > 0 ? matching : named;
}

/**
 * ruleOf returns the first of rulesOf.
 * @param {Alert} alert
 * @param {Rule[]} rules
 */
export const ruleOf = (alert, rules) => rulesOf(alert, rules).at(0);

/**
 * fetchFirings lets an alert last until its group's next evaluation. That takes one more query for each interval that
 * exceeds the lookback.
 * @param {TimeRange & { step: number }} shown
 * @param {Rule[]} rules
 * @param {AbortSignal} signal
 * @param {string[]} matchers select some alerts
 */
export async function fetchFirings(shown, rules, signal, matchers = []) {
  const reachOf = (/** @type {Rule | undefined} */ rule) =>
    (rule !== undefined && rule.group.interval > Math.max(lookback, shown.step) ? rule.group.interval : shown.step);
  const parts = await Promise.all([...new Set([shown.step, ...rules.map(reachOf)])].map(async (reach) => {
    const { series, warnings } = await fetchChanges({ ...shown, reach }, matchers, signal);
    return { series: series.filter((one) => reachOf(ruleOf(one, rules)) === reach), warnings };
  }));
  return {
    series: parts.flatMap(({ series }) => series),
    warnings: [...new Set(parts.flatMap(({ warnings }) => warnings))],
  };
}

/**
 * fetchChanges queries only the steps at which an alert begins (1) or ceases (0) to fire, so the response stays small.
 * @param {TimeRange & { step: number, reach: number }} shown with the least time for which a sample counts
 * @param {string[]} matchers
 * @param {AbortSignal} signal
 * @returns {Promise<{ series: Series[], warnings: string[] }>}
 */
async function fetchChanges({ from, to, step, reach }, matchers, signal) {
  const start = to - Math.ceil((to - from) / step) * step;
  const selector = `ALERTS{${['alertstate="firing"', ...matchers].join(",")}}`;
  const [firing, before] = ["", ` offset ${step}ms`].map((offset) => // the range finds what began and ended in one step
    `group without (alertstate) (${selector}${offset} or last_over_time(${selector}[${reach}ms]${offset}))`);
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
