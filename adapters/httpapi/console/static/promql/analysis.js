// @ts-check
// What the node's parser says about an expression.

import { RequestError, request, url } from "../base/api.js";

/**
 * @typedef {{ expr: string, operator: string, threshold: number }} Comparison
 * @typedef {object} Analysis
 * @property {string} type of the result
 * @property {string} [operator] the outermost binary one
 * @property {boolean} filters whether it has a result only while a condition holds
 * @property {Comparison} [comparison] its parts, if it compares series with a number
 * @property {number} [range] the shortest time that one of its ranges covers, in seconds
 * @property {number[]} [changeRanges] the ranges that need two samples, in seconds
 * @property {number[]} [totalRanges] the ranges that its values grow with, in seconds
 * @property {boolean} [usesStartOrEnd] whether it refers to the start or the end of the query
 * @property {boolean} [sorts] whether it orders series
 * @property {number} [whole] the value of 100 %, if it is a quotient
 * @property {{ above?: boolean, aboveNegative?: boolean, below?: boolean }} [monotonic] the comparisons with a
 *   threshold that missing samples cannot make true
 * @property {{ metrics?: string[], timestamp?: boolean, perSecond?: boolean, difference?: boolean }} [unit]
 */

/**
 * analyze throws the parser's error for an invalid expression.
 * @param {string} expr
 * @param {AbortSignal} [signal]
 * @returns {Promise<Analysis>}
 */
export async function analyze(expr, signal) {
  return (await request(url("/api/v1/analyze_query", [["query", expr]]), { signal })).data;
}

/**
 * analyzeIfValid returns undefined for an invalid expression.
 * @param {string} expr
 * @param {AbortSignal} [signal]
 */
export async function analyzeIfValid(expr, signal) {
  try {
    return await analyze(expr, signal);
  } catch (failure) {
    if (failure instanceof RequestError && failure.status === 400) return undefined;
    throw failure;
  }
}
