// @ts-check
// The analysis of a chart's query, and what it says about the query's window.

import { units } from "../base/format.js";
import { analyzeIfValid } from "../promql/analysis.js";
import { fillVariables } from "./windows.js";

/** @typedef {import("../promql/analysis.js").Analysis} Analysis */

const markerSeconds = 7919; // stands for the window, as a range that nobody writes
const cachedMax = 1000;

/** @type {Map<string, Analysis>} by the expression with its variables, so that a refresh or a zoom needs no request */
const cache = new Map();

/**
 * analyzeQuery returns undefined unless the query is valid PromQL. Running an invalid one reports its error.
 * @param {Query} query
 * @param {AbortSignal} [signal]
 */
export async function analyzeQuery(query, signal) {
  if (query.mode !== "promql") return undefined;
  if (cache.has(query.promql)) return cache.get(query.promql);
  const analysis = await analyzeIfValid(fillVariables(query.promql, query, { step: markerSeconds * units.s }), signal);
  if (cache.size >= cachedMax) cache.clear();
  if (analysis !== undefined) cache.set(query.promql, analysis);
  return analysis;
}

/**
 * comparesSamples reports whether the window of a query must hold two samples of a series to give a value.
 * @param {Analysis} [analysis] from analyzeQuery
 */
export const comparesSamples = (analysis) => analysis?.changeRanges?.includes(markerSeconds) ?? false;

/**
 * growsWithWindow reports whether the values of a query are totals over its window.
 * @param {Analysis} [analysis] from analyzeQuery
 */
export const growsWithWindow = (analysis) => analysis?.totalRanges?.includes(markerSeconds) ?? false;
