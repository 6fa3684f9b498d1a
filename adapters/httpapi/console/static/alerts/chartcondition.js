// @ts-check
// Writes the expression of a rule that is made from a chart, and reads it back. A comment at its end tells it from one
// that was typed, and has what the editor cannot derive.

import { units } from "../base/format.js";
import { parseDuration } from "../promql/ruleexpr.js";
import { promDuration } from "../query/windows.js";

/**
 * @typedef {import("./chartrule.js").Watched} Watched
 * @typedef {import("../promql/analysis.js").Comparison} Comparison
 * @typedef {{ interval: number, pendingFor: number }} Timing of the rule, in milliseconds
 */

export const overlap = units.m; // of consecutive evaluations, for samples that are sent in batches after their time
export const lookback = 5 * units.m; // for which a value lasts, as in PromQL

const matchersPattern = String.raw`\{(?:[^"'}]|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')*\}`;
export const selectorPattern = String.raw`[\w:]*\s*${matchersPattern}|[\w:]+`;

/** eventTotal matches a sum or count of samples. It captures the grouping, the selector and the window. */
export const eventTotal =
  /^sum(\s*by\s*\([^()]*\)\s*|)\((?:sum|count)_over_time\(([\w:]*(?:\{(?:[^"}]|"(?:[^"\\]|\\.)*")*\})?)\[(\w+)\]\)\)$/s;

/** @param {Comparison} comparison */
function holdsAtZero({ operator, threshold }) {
  if (operator === "!=") return threshold !== 0;
  return threshold === 0 ? operator.endsWith("=") : operator.startsWith(threshold < 0 ? ">" : "<");
}

/**
 * valuesOf returns the expression that a rule compares with its threshold.
 * @param {Watched} chart
 * @param {Comparison} comparison
 * @param {string} test its operator and threshold
 * @param {Timing} timing
 */
function valuesOf({ step, kind }, comparison, test, { interval, pendingFor }) {
  const { expr, operator } = comparison;
  const total = kind === "totals" && eventTotal.exec(expr);
  if (total && holdsAtZero(comparison)) {
    const [, grouping, selector, window] = total;
    const seen = promDuration(Math.max(units.d, 2 * parseDuration(window)));
    return `(${expr} or 0 * sum${grouping}(count_over_time(${selector}[${seen}])))`;
  }
  const over = (/** @type {number} */ ms) => `[${promDuration(ms)}:${promDuration(Math.min(step, interval))}]`;
  // An evaluation between two events would have no value, and start the pending time over.
  if (pendingFor > 0) return kind === "events" ? `last_over_time((${expr})${over(lookback)})` : expr;
  const range = over(interval + Math.min(interval, overlap));
  if (operator === "==" || operator === "!=") return `last_over_time(((${expr})${test})${range})`;
  return `${operator.startsWith(">") ? "max" : "min"}_over_time((${expr})${range})`;
}

/**
 * comparedOf is valuesOf for any kind of chart. It takes the extreme of a selector's samples without a subquery, whose
 * steps would skip some. A series without a recent sample has its last one: a longer range would also bridge the gap,
 * but keep the alert firing after the series has recovered.
 * @type {typeof valuesOf}
 */
function comparedOf(chart, comparison, test, timing) {
  if (chart.samples === undefined) return valuesOf(chart, comparison, test, timing);
  const { hold, delay, reducer, range } = chart.samples;
  const { expr, operator } = comparison;
  const over = (/** @type {string} */ name, /** @type {number} */ ms) =>
    `${name}_over_time(${expr}[${promDuration(ms)}])`;
  if (timing.pendingFor > 0) {
    const lasting = { ...comparison, expr: reducer === "" ? expr : over(reducer, range) };
    const hasGaps = reducer === "avg" && range < lookback;
    return valuesOf({ ...chart, kind: hasGaps ? "events" : "series" }, lasting, test, timing);
  }
  const last = hold > lookback ? over("last", hold) : expr;
  if (operator === "==" || operator === "!=") return valuesOf(chart, { ...comparison, expr: last }, test, timing);
  const extreme = operator.startsWith(">") ? "max" : "min";
  const recent = timing.interval + delay;
  // Only the second operand has the metric's name, which would split each line of a chart in two.
  return recent >= hold ? over(extreme, recent) : `${extreme} without () (${over(extreme, recent)} or ${last})`;
}

/** @param {Watched} chart */
function commentOn({ kind, unit, step, samples }) {
  const parts = [`# chart of ${kind}`, `unit ${unit}`, `step ${promDuration(step)}`];
  if (samples) parts.push(`hold ${promDuration(samples.hold)}`);
  if (samples && samples.delay !== overlap) parts.push(`delay ${promDuration(samples.delay)}`);
  if (samples?.reducer) parts.push(`pending ${samples.reducer} ${promDuration(samples.range)}`);
  return parts.join(", ");
}

/**
 * writeCondition returns the expression of a rule. If the threshold is NaN, it returns the values to compare.
 * @param {Watched} chart
 * @param {Comparison} comparison
 * @param {Timing} timing
 */
export function writeCondition(chart, comparison, timing) {
  if (Number.isNaN(comparison.threshold)) return comparedOf(chart, comparison, "", timing);
  const test = ` ${comparison.operator} ${comparison.threshold}`;
  return `${comparedOf(chart, comparison, test, timing)}${test} ${commentOn(chart)}`;
}

const wrappers = [
  /^\((.*) or 0 \* sum.*\)$/s, /^last_over_time\(\(\((.*)\) [=!]= \S+\)\[\w+:\w+\]\)$/s,
  /^\w+_over_time\(\((.*)\)\[\w+:\w+\]\)$/s, /^(.*)$/s,
];
const firstSelector = new RegExp(String.raw`^(?:\w+ without \(\) |\w*\()*(${selectorPattern})(?:\[(\w+)\])?`, "s");
const marked = new RegExp(String.raw`^(.*) ([<>]=?|[=!]=) (\S+) # chart of (\w+), unit (.+), step (\d+s)` +
  String.raw`(?:, hold (\w+)(?:, delay (\w+))?(?:, pending (avg|last) (\w+))?)?$`, "s");

/**
 * readCondition is the inverse of writeCondition. It returns undefined for any text that this would not write, at
 * any interval of the group.
 * @param {string} text
 * @param {Timing} timing
 */
export function readCondition(text, timing) {
  const match = marked.exec(text);
  if (match === null) return undefined;
  const [, values, operator, number, kind, unit, step, hold, late, reducer = "", range] = match;
  const delay = parseDuration(late) || overlap;
  const samples = hold ? { hold: parseDuration(hold), delay, reducer, range: parseDuration(range) } : undefined;
  const recent = parseDuration(firstSelector.exec(values)?.[2]);
  const whenSaved = samples && recent > delay ? { ...timing, interval: recent - delay } : timing;
  const shape = (/** @type {string} */ expr) => expr.replace(/\[\w+:\w+\]/g, "");
  return (samples ? [firstSelector] : wrappers).flatMap((wrapper) => wrapper.exec(values)?.[1] ?? []).map((expr) => ({
    chart: { expr, kind, unit, step: parseDuration(step), total: 0, isOperand: true, samples },
    comparison: { expr, operator, threshold: Number(number) },
  })).find(({ chart, comparison }) => shape(writeCondition(chart, comparison, whenSaved)) === shape(text));
}
