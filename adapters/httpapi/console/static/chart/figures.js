// @ts-check
// The figures that a legend shows for each line.

/** The headings, by the names in a chart's parameter figures. */
export const figureTitles = new Map([["last", "Last"], ["mean", "Mean"], ["min", "Min"], ["max", "Max"]]);

/** @param {(number | null)[]} values */
export function summary(values) {
  const known = values.flatMap((value) => value ?? []);
  if (known.length === 0) return { min: null, max: null, avg: null, last: null };
  const min = known.reduce((a, b) => Math.min(a, b));
  const max = known.reduce((a, b) => Math.max(a, b));
  const avg = known.reduce((a, b) => a + b / known.length, 0);
  return { min, max, avg: Math.min(max, Math.max(min, avg)), last: known.at(-1) }; // rounding must not move a constant
}

/**
 * figuresOf takes the mean and the minimum of totals from whole windows: an hour that has just begun is no bad hour.
 * @param {{ values: (number | null)[], additive?: boolean, partial?: number[] }} line
 * @param {number[]} times
 */
export function figuresOf({ values, additive, partial = [] }, times) {
  const all = summary(values);
  const whole = additive ? summary(values.filter((_, i) => !partial.includes(times[i]))) : all;
  return { last: all.last, max: all.max, mean: whole.avg, min: whole.min };
}
