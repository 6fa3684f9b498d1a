// @ts-check
// Decides how a rule copes with samples that arrive after their timestamps.

import { duration, units } from "../base/format.js";
import { metricNames, significant, skeleton, tokenize } from "../promql/lexer.js";
import { parseDuration } from "../promql/ruleexpr.js";

/**
 * @typedef {import("../promql/analysis.js").Comparison} Comparison
 * @typedef {{ interval: number, pendingFor: number, queryOffset?: number }} Timing of a rule, in milliseconds
 */

export const lateness = units.m; // by which a sample may arrive after its timestamp
export const lookback = 5 * units.m; // for which a value lasts, as in PromQL

/**
 * offsetOf returns how far in the past the rule of a chart must look, so that late samples neither cause nor prevent an
 * alert. It is 0 where that is so anyway, since an offset delays the alert.
 * @param {import("./chartrule.js").Watched} chart
 * @param {Comparison} comparison
 * @param {Timing} timing
 */
export function offsetOf({ samples, monotonic = {}, keepsOffset }, comparison, timing) {
  const { interval, pendingFor, queryOffset = 0 } = timing;
  const { expr, operator, threshold } = comparison;
  const ranges = rangesIn(expr);
  const isDated = samples ? samples.delay > lateness : ranges.length > 0 && Math.min(...ranges) >= units.d;
  const isUp = ranges.length === 0 && metricNames(expr).includes("up");
  if (isDated || isUp || queryOffset >= lateness) return 0;
  if (dependsOnAge(comparison)) return lateness;
  if (pendingFor > 0) {
    const readsLatest = samples ? samples.reducer !== "avg" || samples.range < lookback : ranges.length === 0;
    // The latest sample may be a peak, and stays the latest until the next batch.
    return readsLatest && Math.ceil(pendingFor / interval) * interval >= lateness ? 0 : lateness;
  }
  if (samples && /^[<>]/.test(operator)) return 0; // its range allows for the delay
  const above = threshold < 0 ? monotonic.aboveNegative : monotonic.above;
  const isMonotonic = (operator.startsWith(">") && above) || (operator.startsWith("<") && monotonic.below);
  // From this interval on, the rule reads each step again once it is complete.
  return interval >= lateness && (ranges.length === 0 || (isMonotonic && !keepsOffset)) ? 0 : lateness;
}

/**
 * dependsOnAge reports whether a value changes while its latest sample gets older. A minute does not matter to an age
 * of hours, such as that of a backup.
 * @param {Comparison} comparison
 */
function dependsOnAge({ expr, threshold }) {
  const words = skeleton(expr);
  return /\boffset\b/i.test(words) || (/\btime \(/.test(words) && Math.abs(threshold) * units.s < units.h);
}

/**
 * rangesIn returns the lengths of an expression's ranges, except for long ones that only tell whether a series exists.
 * @param {string} expr
 */
function rangesIn(expr) {
  const ranges = [];
  let called = "";
  const tokens = significant(tokenize(expr));
  for (const [i, { kind, text }] of tokens.entries()) {
    if (kind === "function") called = text;
    if (text !== "[") continue;
    const length = parseDuration(tokens[i + 1]?.text) || 0;
    if (called !== "present_over_time" || length < lookback) ranges.push(length);
  }
  return ranges;
}

/**
 * latenessWarning returns "" unless late samples may take up most of a range of an expression that is saved as typed.
 * @param {string} expr
 * @param {import("../promql/analysis.js").Analysis} analysis
 * @param {number} queryOffset of its group
 */
export function latenessWarning(expr, { range = Infinity }, queryOffset) {
  /** @type {{ kind: string, text: string }[]} */
  const tokens = significant(tokenize(expr));
  const offsets = tokens.flatMap(({ kind, text }, i) =>
    (kind === "keyword" && /^offset$/i.test(text) ? parseDuration(tokens[i + 1]?.text) : []));
  const shifted = offsets.filter((offset) => offset + queryOffset >= lateness).length;
  const hasSubquery = tokens.some(({ text }) => text === ":"); // whose offset shifts all ranges in it
  const needed = hasSubquery ? 1 : Math.max(1, rangesIn(expr).filter((length) => length < 2 * lateness).length);
  const waits = queryOffset >= lateness || shifted >= needed;
  if (waits || range * units.s >= 2 * lateness || metricNames(expr).join() === "up") return "";
  return `A range of ${duration(range * units.s)} is too short for samples that arrive up to a minute late, as those ` +
    'of agents do. Write "offset 1m" after it, or make it longer.';
}
