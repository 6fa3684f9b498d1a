// @ts-check
// Writes the expression of a rule that is made from a chart, and reads it back. A comment at its end tells it from one
// that was typed, and has what the editor cannot derive.

import { units } from "./format.js";
import { parseDuration } from "./ruleexpr.js";
import { promDuration } from "./windows.js";

/**
 * @typedef {import("./chartrule.js").Watched} Watched
 * @typedef {import("./analysis.js").Comparison} Comparison
 * @typedef {{ interval: number, pendingFor: number }} Timing of the rule, in milliseconds
 */

const overlap = units.m; // of consecutive evaluations, for samples that are sent in batches after their time
const lookback = 5 * units.m; // for which a value lasts, as in PromQL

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
 * writeCondition returns the expression of a rule. If the threshold is NaN, it returns the values to compare.
 * @param {Watched} chart
 * @param {Comparison} comparison
 * @param {Timing} timing
 */
export function writeCondition(chart, comparison, timing) {
  if (Number.isNaN(comparison.threshold)) return valuesOf(chart, comparison, "", timing);
  const test = ` ${comparison.operator} ${comparison.threshold}`;
  const comment = `# chart of ${chart.kind}, unit ${chart.unit}, step ${promDuration(chart.step)}`;
  return `${valuesOf(chart, comparison, test, timing)}${test} ${comment}`;
}

const wrappers = [
  /^\((.*) or 0 \* sum.*\)$/s, /^last_over_time\(\(\((.*)\) [=!]= \S+\)\[\w+:\w+\]\)$/s,
  /^\w+_over_time\(\((.*)\)\[\w+:\w+\]\)$/s, /^(.*)$/s,
];

/**
 * readCondition is the inverse of writeCondition. It returns undefined for any text that this would not write, at
 * any interval of the group.
 * @param {string} text
 * @param {Timing} timing
 */
export function readCondition(text, timing) {
  const match = /^(.*) ([<>]=?|[=!]=) (\S+) # chart of (\w+), unit (\w+), step (\d+s)$/s.exec(text);
  if (match === null) return undefined;
  const [, values, operator, number, kind, unit, step] = match;
  const shape = (/** @type {string} */ expr) => expr.replace(/\[\w+:\w+\]/g, "");
  return wrappers.flatMap((wrapper) => wrapper.exec(values)?.[1] ?? []).map((expr) => ({
    chart: { expr, kind, unit, step: parseDuration(step), total: 0, isOperand: true },
    comparison: { expr, operator, threshold: Number(number) },
  })).find(({ chart, comparison }) => shape(writeCondition(chart, comparison, timing)) === shape(text));
}
