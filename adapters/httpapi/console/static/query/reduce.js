// @ts-check
// Reduces the points of a range query to the one value of a stat, as the calculations of Grafana do.

/** @typedef {{ value: number, time?: number }} Point */

/** @param {Point[]} points */
const numbers = (points) => points.filter(({ value }) => !Number.isNaN(value));

/** @type {(combine: (values: number[]) => number) => (points: Point[]) => Point | undefined} */
const overNumbers = (combine) => (points) => {
  const values = numbers(points).map(({ value }) => value);
  return values.length === 0 ? undefined : { value: combine(values) };
};

/** @type {Map<string, { label: string, reduce: (points: Point[]) => Point | undefined }>} */
const reducers = new Map([
  ["last", { label: "", reduce: (points) => points.at(-1) }],
  ["last_number", { label: "", reduce: (points) => numbers(points).at(-1) }],
  ["first", { label: "first", reduce: (points) => points[0] }],
  ["first_number", { label: "first", reduce: (points) => numbers(points)[0] }],
  ["mean", { label: "mean", reduce: overNumbers((values) => values.reduce((a, b) => a + b) / values.length) }],
  ["min", { label: "minimum", reduce: overNumbers((values) => Math.min(...values)) }],
  ["max", { label: "maximum", reduce: overNumbers((values) => Math.max(...values)) }],
]);

/** @param {string} name */
export const isReducer = (name) => reducers.has(name);

/**
 * reducerOf returns undefined for a query that draws lines, or is evaluated only at the end of its range.
 * @param {Query} query
 */
export const reducerOf = ({ mode, view, reduce }) => (mode === "promql" && view ? reducers.get(reduce) : undefined);

/**
 * reduced returns the value of a series. If that is its last one and older than the end of the range, as with a host
 * that is down, it also returns its time (asOf).
 * @param {Point[]} points
 * @param {Query} query
 * @param {number} end the earliest time of a current value
 */
export function reduced(points, query, end) {
  const { value = NaN, time = end } = reducerOf(query)?.reduce(points) ?? {};
  return query.reduce.startsWith("last") && Math.round(time) < end ? { value, asOf: time } : { value };
}
