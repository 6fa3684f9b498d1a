// @ts-check
// The figures that a legend shows for each line.

/** The headings, by the names in a chart's parameter figures. */
export const figureTitles = new Map([["last", "Last"], ["mean", "Mean"], ["min", "Min"], ["max", "Max"]]);

/**
 * figuresOf takes the mean and the minimum of totals from whole windows: an hour that has just begun is no bad hour.
 * @param {import("./shapes.js").Line & { additive?: boolean, partial?: number[] }} line
 * @param {number[]} times
 * @param {{ from?: number, bars?: boolean }} drawing
 */
export function figuresOf(line, times, { from = -Infinity, bars = false } = {}) {
  const { additive, partial = [] } = line;
  const looksBack = line.window === undefined && line.step !== undefined;
  const start = bars && looksBack ? from : -Infinity; // a bar that ends by then is not in the chart
  const values = line.values.map((value, i) => (times[i] > start ? value : null));
  const all = /** @type {number[]} */ (values.filter((value) => value !== null));
  if (all.length === 0) return { last: null, mean: null, min: null, max: null };
  const whole = additive ? values.flatMap((value, i) => (partial.includes(times[i]) ? [] : value ?? [])) : all;
  const typical = whole.length > 0 ? whole : all;
  const max = all.reduce((a, b) => Math.max(a, b));
  const min = typical.reduce((a, b) => Math.min(a, b));
  const mean = typical.reduce((a, b) => a + b / typical.length, 0);
  return { last: all.at(-1), mean: Math.min(max, Math.max(min, mean)), min, max }; // rounding must not move a constant
}
