// @ts-check
// The chart behind a link of the history: the values that a rule compared for one alert, and the threshold.

import { now, url } from "../base/api.js";
import { tags, units } from "../base/format.js";
import { unitOfExpression, withUnit } from "../base/unit.js";
import { analyze } from "../promql/analysis.js";
import { scaleOf } from "../promql/percentage.js";
import { leftOperandOf } from "../promql/ruleexpr.js";
import { matcher, quoteLabel } from "../promql/selector.js";
import { align, seriesOf } from "../query/lines.js";
import { iso } from "../query/range.js";
import { el } from "../widgets/dom.js";
import { Chart } from "../chart/chart.js";
import { names } from "../chart/legend.js";
import { fetchFirings, fetchRules, rulesOf } from "./firings.js";
import { notificationHistory } from "./notifications.js";
import { operators } from "./rulesummary.js";
import { RuleValues, nearnessTo } from "./rulevalues.js";

/**
 * @typedef {import("./firings.js").Alert} Alert
 * @typedef {import("./firings.js").Rule} Rule
 */

const evaluationsMax = 10_000;
const markerSteps = 3000;

/**
 * stateAddress returns the address of a chart of an alert's state, which needs no rule.
 * @param {Alert} alert
 * @param {TimeRange} range
 */
export function stateAddress(alert, range) {
  return exploreAddress(`ALERTS{${matchersOf(alert).join(",")}}`, range);
}

/** @param {Alert} alert */
const matchersOf = ({ name, labels }) =>
  Object.entries({ alertname: name, ...labels }).map(([key, value]) => matcher({ key, comparison: "=", value }));

/**
 * @param {string} promql
 * @param {TimeRange} range
 */
function exploreAddress(promql, { from, to }) {
  return url("#/explore", Object.entries({ mode: "promql", promql, from: iso(from), to: iso(to) }));
}

/**
 * onlySeriesOf restricts the result of an expression to an alert's series. Matchers in its selectors would not do: a
 * label may come from a join or from label_replace.
 * @param {string} expr
 * @param {Alert} alert
 * @param {Rule} rule
 */
function onlySeriesOf(expr, { labels }, rule) {
  const keys = Object.keys(labels).filter((key) => !Object.hasOwn(rule.labels, key));
  if (keys.length === 0) return expr;
  const series = keys.reduce((inner, key) => {
    const replacement = labels[key].replaceAll("$", () => "$$");
    return `label_replace(${inner}, ${JSON.stringify(key)}, ${JSON.stringify(replacement)}, "", "")`;
  }, "vector(1)");
  return `(${expr}\n) and on (${keys.map(quoteLabel).join(", ")}) ${series}`;
}

/**
 * readerOf reads at the group's own times, because other steps can miss the value that fired.
 * @param {Rule} rule
 * @param {TimeRange} range
 */
function readerOf({ group }, range, nearness = nearnessTo(">")) {
  const step = Math.ceil((range.to - range.from) / group.interval / evaluationsMax) * group.interval;
  return new RuleValues(group, { ...range, step }, nearness);
}

/**
 * conditionOf analyzes the part of an expression that gives its alerts their values: x > 1 of x > 1 and y == 0.
 * @param {string} expr
 * @param {AbortSignal} signal
 * @returns {Promise<import("../promql/analysis.js").Analysis & { isPart?: boolean }>}
 */
export async function conditionOf(expr, signal) {
  const analysis = await analyze(expr, signal);
  if (analysis.operator !== "and" && analysis.operator !== "unless") return analysis;
  return { ...await conditionOf(leftOperandOf(expr), signal), isPart: true };
}

/**
 * findValues returns the values of the rule that fires for an alert's series, or else of the first that has any.
 * @param {Alert} alert
 * @param {TimeRange} range
 * @param {AbortSignal} signal
 */
async function findValues(alert, range, signal) {
  const rules = rulesOf(alert, await fetchRules(signal));
  let first;
  for (const rule of rules) {
    const values = await valuesOf(alert, rule, range, signal);
    if (values.result.length === 0) continue;
    if (rules.length === 1) return values;
    const fired = await readerOf(rule, range).read(onlySeriesOf(rule.query, alert, rule), signal);
    if (fired.result.length > 0) return values;
    first ??= values;
  }
  return first;
}

/**
 * @param {Alert} alert
 * @param {Rule} rule
 * @param {TimeRange} range
 * @param {AbortSignal} signal
 */
async function valuesOf(alert, rule, range, signal) {
  const analysis = await conditionOf(rule.query, signal);
  const { expr = rule.query, operator = ">", threshold = undefined } = analysis.comparison ?? {};
  const promql = onlySeriesOf(expr, alert, rule);
  const values = await readerOf(rule, range, nearnessTo(operator, threshold)).read(promql, signal);
  const unit = unitOfExpression(analysis);
  const isRatio = scaleOf({ ...rule, expr }, analysis, unit) === "fraction";
  return { ...values, rule, promql, operator, threshold, isPart: analysis.isPart, unit: isRatio ? "ratio" : unit };
}

/**
 * markersOf returns when an alert fired and resolved.
 * @param {Alert} alert
 * @param {Rule} rule
 * @param {TimeRange} range
 * @param {AbortSignal} signal
 */
async function markersOf(alert, rule, range, signal) {
  const step = Math.ceil((range.to - range.from) / markerSteps / units.s) * units.s;
  const { series } = await fetchFirings({ ...range, step }, [rule], signal, matchersOf(alert));
  return series.flatMap(({ alerts }) => alerts).flatMap(({ firedAt, endedAt, beganEarlier }) => [
    ...beganEarlier ? [] : [{ time: firedAt, text: "fired" }], { time: endedAt, text: "resolved" },
  ]).sort((a, b) => a.time - b.time);
}

/**
 * firingChart returns a function that shows an alert's chart for a time range in root.
 * @param {HTMLElement} root
 * @param {Alert} alert
 * @param {(from: number, to: number) => void} onZoom
 * @param {AbortSignal} signal
 */
export function firingChart(root, alert, onZoom, signal) {
  const chart = new Chart({ onZoom, onBack: () => history.back() });
  signal.addEventListener("abort", () => chart.close());
  return (/** @type {TimeRange} */ range) => show({ root, chart }, alert, range, signal);
}

/**
 * @param {{ root: HTMLElement, chart: Chart }} view
 * @param {Alert} alert
 * @param {TimeRange} chosen
 * @param {AbortSignal} signal
 */
async function show({ root, chart }, alert, { from, to }, signal) {
  const range = { from, to: Math.max(from + 1, Math.min(to, Math.floor(now()))) };
  const [values, told] = await Promise.all([
    findValues(alert, range, signal), notificationHistory(range, alert, signal),
  ]);
  chart.setMarkers(values === undefined ? [] : await markersOf(alert, values.rule, range, signal));
  const section = el("section", { class: "firing-chart" }, el("h2", {}, alert.name),
    el("p", { class: "note" }, tags(alert.labels)));
  root.replaceChildren(section, told ?? "");
  if (values === undefined) {
    section.append(el("p", {}, "No current rule has values for this alert in this range. ",
      el("a", { href: stateAddress(alert, range) }, "Show its state")));
    return;
  }
  const { result, warnings, reading, rule, promql, operator, threshold, isPart, unit } = values;
  section.append(chart.root);
  const data = align(seriesOf({ data: { result } }, { mode: "promql" })
    .map((/** @type {object} */ series) => ({ ...series, unit })));
  const proviso = isPart ? " and the rest of the rule holds" : "";
  const about = threshold === undefined ? reading :
    `Fires when it is ${operators[operator]} ${withUnit(threshold, unit, 8)}${proviso} · ${reading}`;
  const label = `${alert.name}: ${about}. Arrow keys read the values.`;
  chart.show(data, { ...range, limit: threshold, label, min: undefined, max: undefined });
  section.append(el("div", { class: "names" }, names(data, chart)),
    ...warnings.map((text) => el("p", { class: "alarm" }, text)),
    el("p", { class: "soft" }, `${about} · `, el("a", { href: exploreAddress(promql, range) }, "Explore it")),
    el("p", { class: "soft" }, "The current rule: ", el("code", {}, rule.query)));
}
