// @ts-check
// Compares the offset of a saved rule with the one that the console would choose.

import { analyzeIfValid } from "../promql/analysis.js";
import { splitJoins } from "../promql/joins.js";
import { readCondition } from "./chartcondition.js";
import { offsetOf } from "./lateness.js";

/**
 * openCondition is readCondition with the node's analysis. The chart has an offset only if the text lacks one that it
 * needs.
 * @param {string} text
 * @param {import("./lateness.js").Timing} timing
 * @returns {Promise<ReturnType<typeof readCondition>>}
 */
export async function openCondition(text, timing) {
  const saved = readCondition(text, timing);
  if (saved === undefined) return undefined;
  const { chart: { offset = 0, ...chart }, comparison } = saved;
  chart.monotonic = (await analyzeIfValid(splitJoins(chart.expr).plain))?.monotonic;
  const needed = offsetOf(chart, comparison, timing);
  return { chart: offset < needed ? { ...chart, offset } : { ...chart, keepsOffset: offset > needed }, comparison };
}
