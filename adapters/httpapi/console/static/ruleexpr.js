// Writes the expressions of rules, and reads their durations.

import { units } from "./format.js";
import { tokenize } from "./lexer.js";
import { promDuration } from "./windows.js";

const overlap = units.m; // of consecutive evaluations, for samples that are sent in batches after their time

// operandOf returns an expression in a form that a comparison can follow, given its analysis.
export function operandOf(expr, { type, operator = "" }) {
  const text = expr.trim() + (tokenize(expr.trim()).at(-1).kind === "comment" ? "\n" : "");
  if (type === "scalar") return `vector(${text})`;
  return ["and", "or", "unless"].includes(operator) ? `(${text})` : text;
}

// withPeaks returns a condition that holds if a comparison did at any step since the previous evaluation. If the
// threshold is NaN, it returns the values that would be compared.
export function withPeaks({ expr, operator, threshold }, { interval, step }) {
  const range = `[${promDuration(interval + Math.min(interval, overlap))}:${promDuration(Math.min(step, interval))}]`;
  const test = Number.isNaN(threshold) ? "" : ` ${operator} ${threshold}`;
  const extreme = { ">": "max", "<": "min" }[operator[0]];
  if (extreme === undefined) return `last_over_time(((${expr})${test})${range})${test}`;
  return `${extreme}_over_time((${expr})${range})${test}`;
}

// durationPattern matches a duration of a rule file, such as 90s or 1h30m.
export const durationPattern = String.raw`0|(\d+y)?(\d+w)?(\d+d)?(\d+h)?(\d+m)?(\d+s)?(\d+ms)?`;

const sizes = { ...units, ms: 1, y: 365 * units.d };

// parseDuration returns the milliseconds of such a duration: 0 if it is empty, and NaN if it is invalid.
export function parseDuration(text = "") {
  if (!new RegExp(`^(${durationPattern})$`).test(text)) return NaN;
  return [...text.matchAll(/(\d+)([a-z]+)/g)].reduce((sum, [, count, unit]) => sum + count * sizes[unit], 0);
}
