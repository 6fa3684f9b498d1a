// @ts-check
// The bars of PromQL at fixed steps. A bar stands for the time since the step before, while the ranges in its
// expression decide which time its value covers.

import { units } from "../base/format.js";
import { significant, tokenize } from "../promql/lexer.js";
import { parseDuration } from "../promql/ruleexpr.js";
import { hasBars } from "./look.js";
import { growsWithWindow } from "./queryanalysis.js";
import { range } from "./range.js";
import { beginsWithSamples, completeUntil } from "./request.js";
import { fillVariables, promDuration, widthOf, windowOf } from "./windows.js";

/** @typedef {{ kind: string, text: string }} Token */

const totals = ["increase", "delta", "sum_over_time", "count_over_time", "changes", "resets"];
const tolerance = 0.1; // of a step; $__rate_interval exceeds it by one sample

/**
 * hasTotal reports whether an expression adds something up over a range. Unlike the node's analysis it includes
 * quotients, such as watt-hours / 1000.
 * @param {string} promql
 */
export function hasTotal(promql) {
  const called = tokenize(promql).flatMap((token) => (token?.kind === "function" ? token.text : []));
  const isMeter = called.includes("max_over_time") && called.includes("min_over_time");
  return isMeter || called.some((name) => totals.includes(name));
}

/**
 * leadOf returns the milliseconds by which the bars of a query are evaluated before the end of their step. A range of
 * PromQL includes its end, but a sample at midnight belongs to the day that begins, as in the form and in SQL.
 * @param {Query} query
 * @param {import("./sources/source.js").Analysis} [analysis]
 */
export function leadOf(query, analysis) {
  if (!hasBars(query) || barPeriodOf(query) !== undefined || analysis?.usesStartOrEnd) return 0;
  const tokens = tokensOf(query).filter(({ kind }) => kind !== "string" && kind !== "comment");
  const called = tokens.filter(({ kind, text }) => kind === "function" && totals.includes(text));
  const hasSubquery = /\[[^\]]*:/.test(tokens.map(({ text }) => text).join(""));
  return called.length > 0 && called.every(({ text }) => text.endsWith("_over_time")) && !hasSubquery ? 1 : 0;
}

/**
 * lengthsAfter returns the tokens that follow "[" or "offset", each with its milliseconds.
 * @param {string} word
 * @param {Token[]} tokens
 * @param {Query} query
 */
function lengthsAfter(word, tokens, query) {
  /** @type {Token[]} */
  const all = significant(tokens);
  return all.filter((_, i) => all[i - 1]?.text.toLowerCase() === word).map((token) => {
    const text = fillVariables(token.text, query);
    return { token, ms: parseDuration(text) || 1000 * Number(text) };
  });
}

/**
 * barPeriodOf returns the milliseconds that each bar of a total covers, if that is not its step.
 * @param {Query} query
 */
export function barPeriodOf(query) {
  if (!hasBars(query) || !hasTotal(query.promql)) return undefined;
  const step = widthOf(windowOf(query));
  const longest = Math.max(0, ...lengthsAfter("[", tokensOf(query), query).map(({ ms }) => ms));
  return Math.abs(longest - step) > tolerance * step ? longest : undefined;
}

/**
 * asBars dates each value by the start of the step that ends with its evaluation. It drops the step before the time
 * range, which is requested so that "@ start()" means the same for bars and lines.
 * @param {import("./sources/source.js").Series[]} all
 * @param {Query} query
 * @param {import("./sources/source.js").Analysis} [analysis]
 * @returns {import("./sources/source.js").Series[]}
 */
export function asBars(all, query, analysis) {
  const { from } = range(query);
  const step = widthOf(windowOf(query));
  const startOf = (/** @type {number} */ time) => (Math.ceil(time / step) - 1) * step;
  const until = all.reduce((latest, { points }) => Math.max(latest, points.at(-1)?.[0] ?? 0), 0);
  const period = barPeriodOf(query);
  const additive = hasTotal(query.promql) && period === undefined;
  const cutsFirst = firstBarOf(query, until, analysis) !== undefined;
  const isTotal = additive && (growsWithWindow(analysis) || analysis?.totalRanges?.includes(step / units.s));
  const summable = isTotal && (cutsFirst || from % step === 0); // and so covers nothing before the range
  const cutsLast = period === undefined && until % step !== 0 && completeUntil(query) < startOf(until) + step - 1;
  const partial = cutsLast ? [startOf(until)] : [];
  if (cutsFirst && !beginsWithSamples(query)) partial.unshift(startOf(from));
  return all.filter(({ points }) => (points.at(-1)?.[0] ?? Infinity) > from).map((one) => ({
    ...one, step, width: step, period, until, partial, additive, summable,
    points: one.points.filter(([time]) => time > from).map(([time, value]) => [startOf(time), value]),
  }));
}

/** @param {Query} query */
const tokensOf = ({ promql }) => /** @type {Token[]} */ (tokenize(promql));

/**
 * spellsOutStep reports whether constants state the length of the step, as in rate(m[1d]) * 3600 * 24 or
 * increase(m[1d]) / 24. They would be wrong for a part of it.
 * @param {Token[]} tokens
 * @param {number} step
 */
function spellsOutStep(tokens, step) {
  const factors = tokens.flatMap(({ kind, text }) => (kind === "number" ? Number(text) : []))
    .filter((n) => n > 0 && (n % 6 === 0 || n % 7 === 0));
  if (factors.length === 0) return false;
  const isPerSecond = tokens.some(({ kind, text }) => kind === "function" && /^(i?rate|deriv)$/.test(text));
  const lengths = (isPerSecond ? [units.s] : Object.values(units)).map((unit) => step / unit);
  return [...factors, factors.reduce((a, b) => a * b)].some((n) => lengths.includes(n));
}

/**
 * firstBarOf returns the expression and the time for the first bar of a total, if the time range begins within its
 * step. A whole step would count what happened before.
 * @param {Query} query
 * @param {number} end of the chart
 * @param {import("./sources/source.js").Analysis} [analysis]
 */
export function firstBarOf(query, end, analysis) {
  const { from } = range(query);
  const step = widthOf(windowOf(query));
  const isCut = hasBars(query) && from % step !== 0;
  if (!isCut || !hasTotal(query.promql) || barPeriodOf(query) !== undefined || analysis?.usesStartOrEnd) {
    return undefined;
  }
  const time = Math.min(Math.ceil(from / step) * step, end);
  const expr = lastBarOf(query, time - leadOf(query, analysis) - from + 1); // A range of PromQL excludes its start.
  return expr === undefined ? undefined : { expr, time };
}

/**
 * lastBarOf returns the expression for the bar of a step that has only begun, or undefined if there is none that would
 * leave out the step before.
 * @param {Query} query
 * @param {number} elapsed the milliseconds of that step
 * @returns {string | undefined}
 */
export function lastBarOf(query, elapsed) {
  const step = widthOf(windowOf(query));
  const period = barPeriodOf(query);
  if (period !== undefined) {
    const isMovingTotal = period >= 2 * step;
    return isMovingTotal || period <= elapsed ? fillVariables(query.promql, query) : undefined;
  }
  const tokens = tokensOf(query);
  const [ranges, offsets] = ["[", "offset"].map((word) => lengthsAfter(word, tokens, query));
  const isStep = (/** @type {{ ms: number }} */ { ms }) => Math.abs(ms - step) <= tolerance * step;
  // A meter's reading minus that of a step before is the total of a whole step.
  if (offsets.some(isStep) && !hasTotal(query.promql)) return undefined;
  const wholeSteps = ranges.filter(isStep);
  if (wholeSteps.length > 0 && spellsOutStep(tokens, step)) return undefined;
  for (const { token } of wholeSteps) {
    if (token.kind !== "variable") token.text = "$__interval";
  }
  for (const { token, ms } of offsets.filter(isStep)) token.text = promDuration(ms);
  return fillVariables(tokens.map(({ text }) => text).join(""), query, { step: elapsed });
}
