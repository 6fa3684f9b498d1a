// Converts query results to the lines of a chart: { times, lines: [{ name, key, labels, values, reach }] }, with null
// where a time has no value. key is derived from the labels, so it is stable across results. For PromQL, undrawn counts
// the values that are infinite, NaN or histograms. reach is the usual interval between values in milliseconds, so that
// a series sampled every five minutes has no gaps in a chart by seconds. allValues also has the values that are not
// drawn because their times are in a series' omit. In a comparison, earlier is a line like its owner, with the values
// of the earlier period and the label of that period.

import { named } from "./naming.js";

// seriesOf converts a response of /api/v1/query_range to a list of { key, labels, points } with the names of named.
export const seriesOf = (response, query) => named(ofMatrix(response.data.result), query);

// greatest returns the count series with the greatest averages, in their order.
export function greatest(series, count) {
  if (series.length <= count) return series;
  const average = ({ points }) => points.reduce((sum, [, value]) => sum + value, 0) / Math.max(1, points.length);
  const ranked = series.map((one) => [one, average(one)]).sort(([, a], [, b]) => b - a);
  const kept = new Set(ranked.slice(0, count).map(([one]) => one));
  return series.filter((one) => kept.has(one));
}

function ofMatrix(result) {
  return result.map(({ metric: { __name__: metric, ...labels }, values = [], histograms = [] }) => {
    const all = values.map(([time, value]) => [Math.round(time * 1000), Number(value)]);
    const points = all.filter(([, value]) => Number.isFinite(value));
    return { metric, labels, key: keyOf(labels), points, undrawn: all.length - points.length + histograms.length };
  });
}

// align makes lines of series, which may come from several queries. What else a series has stays with its line.
export function align(series) {
  const allTimes = series.flatMap(bothPeriods).flatMap(({ points }) => points.map(([time]) => time));
  const times = [...new Set(allTimes)].sort((a, b) => a - b);
  const position = new Map(times.map((time, i) => [time, i]));
  const seen = new Map(); // occurrences of each key: PromQL can return several metrics with the same labels
  const unique = (key) => {
    seen.set(key, (seen.get(key) ?? 0) + 1);
    return seen.get(key) === 1 ? key : `${key} ${seen.get(key)}`;
  };
  const lineOf = ({ points, omit = [], ...rest }) => {
    const allValues = new Array(times.length).fill(null);
    for (const [time, value] of points) allValues[position.get(time)] = value;
    const values = omit.length === 0 ? allValues : allValues.map((v, i) => (omit.includes(times[i]) ? null : v));
    const reach = usualStep(times.filter((_, i) => values[i] !== null));
    return { ...rest, values, allValues, reach };
  };
  return { times, lines: series.map(({ earlier, ...one }) => {
    const line = lineOf({ ...one, key: unique(one.key) });
    return earlier === undefined ? line : { ...line, earlier: lineOf({ ...line, ...earlier }) };
  }) };
}

// bothPeriods returns a line, and its earlier one if it has that.
export const bothPeriods = (line) => (line.earlier === undefined ? [line] : [line, line.earlier]);

function usualStep(times) {
  const steps = times.slice(1).map((time, i) => time - times[i]).sort((a, b) => a - b);
  return steps.length === 0 ? 0 : steps[steps.length >> 1];
}

// valueNear returns the value of a line at time i, or the nearest that still belongs to it; null in a gap. An empty
// window never gets the value of another.
export function valueNear({ values, reach, width = reach }, times, i) {
  const near = (j) => j >= 0 && j < times.length && Math.abs(times[j] - times[i]) <= Math.min(reach, width) / 2;
  for (let distance = 0; near(i - distance) || near(i + distance); distance++) {
    const [before, after] = [i - distance, i + distance].map((j) => (near(j) ? values[j] : null));
    if (before !== null || after !== null) return before ?? after;
  }
  return null;
}

// isUnsettled reports whether the value of a line at a time may be too low, because its window is partial.
export const isUnsettled = (line, time) => Boolean(line.additive || line.provisional) && line.partial.includes(time);

export function keyOf(labels, column = "") {
  return JSON.stringify([...Object.entries(labels ?? {}).sort(([a], [b]) => (a < b ? -1 : 1)), column]);
}
