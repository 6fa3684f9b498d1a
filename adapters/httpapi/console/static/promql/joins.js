// @ts-check
// The joins by which allvalues.js restricts a selector to what a variable offers. They change no value, so a rule gets
// the form that suits the expression without them.

import { significant, tokenize } from "./lexer.js";

/** @typedef {{ kind: string, text: string, scope: string, start: number }} Token */

/** @param {Token} token */
const belongsToJoin = ({ kind, text, scope }) =>
  scope !== "" || ["metric", "punctuation"].includes(kind) || ["and", "on", "present_over_time"].includes(text);

/**
 * splitJoins takes each "(x and on (host) present_over_time(info[1h]))" apart into x and the rest.
 * @param {string} expr
 * @returns {{ plain: string, joins: string }}
 */
export function splitJoins(expr) {
  /** @type {Token[]} */
  const tokens = significant(tokenize(expr));
  for (const [i, { text, start }] of tokens.entries()) {
    if (text !== "and" || !/^and on \([^()]*\) \(*present_over_time\(/.test(expr.slice(start))) continue;
    const [open, close] = [enclosing(tokens, i, -1), enclosing(tokens, i, 1)];
    const isCall = tokens[open - 1]?.kind === "function" || tokens[open - 1]?.text === ")";
    if (open < 0 || close < 0 || isCall || !tokens.slice(i, close).every(belongsToJoin)) continue;
    const [from, to] = [tokens[open].start, tokens[close].start];
    const operand = expr.slice(from + 1, start).replace(/ $/, "");
    const { plain, joins } = splitJoins(expr.slice(0, from) + operand + expr.slice(to + 1));
    return { plain, joins: ` ${expr.slice(start, to)}${joins}` };
  }
  return { plain: expr, joins: "" };
}

/**
 * @param {string} operand
 * @param {string} joins
 */
export const withJoins = (operand, joins) => (joins === "" ? operand : `(${operand}${joins})`);

/**
 * enclosing returns the index of the parenthesis that encloses a token, before or after it.
 * @param {{ text: string }[]} tokens
 * @param {number} from
 * @param {-1 | 1} direction
 */
export function enclosing(tokens, from, direction) {
  let depth = 0;
  for (let i = from; i >= 0 && i < tokens.length; i += direction) {
    if (tokens[i].text === "(") depth += direction;
    if (tokens[i].text === ")") depth -= direction;
    if (depth < 0) return i;
  }
  return -1;
}
