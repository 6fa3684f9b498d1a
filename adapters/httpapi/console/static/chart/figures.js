// @ts-check
// The figures that a legend shows for each line.

import { isUnsettled } from "../query/lines.js";
import { totalOf } from "./layout.js";

/**
 * figureTitles returns the headings, by the names in a chart's parameter figures. The points of a rate or a gauge add
 * up to a number that depends on the step, and so is not called a total.
 * @param {{ summable?: boolean }[]} lines
 */
export const figureTitles = (lines) => new Map([
  ["last", "Last"], ["mean", "Mean"], ["min", "Min"], ["max", "Max"],
  ["total", lines.every(({ summable }) => summable) ? "Total" : "Sum of points"],
]);

/**
 * figuresOf takes the mean and the minimum from settled values: an hour that has just begun is no bad hour.
 * @param {import("./shapes.js").Line} line
 * @param {number[]} times
 */
export function figuresOf(line, times) {
  const all = line.values.flatMap((value) => value ?? []);
  if (all.length === 0) return { last: null, mean: null, min: null, max: null, total: null };
  const settled = line.values.flatMap((value, i) => (isUnsettled(line, times[i]) ? [] : value ?? []));
  const typical = settled.length > 0 ? settled : all;
  const max = all.reduce((a, b) => Math.max(a, b));
  const min = typical.reduce((a, b) => Math.min(a, b));
  const rounded = typical.reduce((a, b) => a + b / typical.length, 0);
  const mean = Math.min(max, Math.max(min, rounded)); // rounding must not move a constant
  return { last: all.at(-1), mean, min, max, total: totalOf(all) };
}
