// Writes the expressions of rules, and reads their durations.

import { units } from "../base/format.js";
import { significant, tokenize } from "./lexer.js";

// operandOf returns an expression in a form that a comparison can follow, given its analysis.
export function operandOf(expr, { type, operator = "" }) {
  const text = expr.trim() + (tokenize(expr.trim()).at(-1).kind === "comment" ? "\n" : "");
  if (type === "scalar") return `vector(${text})`;
  return ["and", "or", "unless"].includes(operator) ? `(${text})` : text;
}

// withComparison returns an expression with another operator and number at its end, and all else as it is written. It
// returns undefined unless the expression ends with a comparison.
export function withComparison(expr, { operator, threshold }) {
  const last = significant(tokenize(expr)).at(-1);
  const end = last.start + last.text.length;
  const match = /(?:[<>]=?|[=!]=)(\s*)[+-]?[\d.][\w.]*(?:[+-]\d+)?$/.exec(expr.slice(0, end));
  return match === null ? undefined : expr.slice(0, match.index) + operator + match[1] + threshold + expr.slice(end);
}

// leftOperandOf returns the first operand of an expression whose outermost operator is "and" or "unless".
export function leftOperandOf(expr) {
  let depth = 0;
  let outermost = { depth: Infinity };
  for (const { kind, text, start } of tokenize(expr)) {
    if (text === "(") depth++;
    if (text === ")") depth--;
    if (kind === "keyword" && /^(and|unless)$/i.test(text) && depth < outermost.depth) outermost = { depth, start };
  }
  return expr.slice(0, outermost.start) + ")".repeat(outermost.depth);
}

// durationPattern matches a duration of a rule file, such as 90s or 1h30m.
export const durationPattern = String.raw`0|(\d+y)?(\d+w)?(\d+d)?(\d+h)?(\d+m)?(\d+s)?(\d+ms)?`;

const sizes = { ...units, ms: 1, y: 365 * units.d };

// parseDuration returns the milliseconds of such a duration: 0 if it is empty, and NaN if it is invalid.
export function parseDuration(text = "") {
  if (!new RegExp(`^(${durationPattern})$`).test(text)) return NaN;
  return [...text.matchAll(/(\d+)([a-z]+)/g)].reduce((sum, [, count, unit]) => sum + count * sizes[unit], 0);
}
