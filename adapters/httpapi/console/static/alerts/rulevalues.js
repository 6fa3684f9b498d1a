// @ts-check
// The values that the preview of a rule draws. Each is that of an evaluation at one of the group's own times, so a
// point is beyond the threshold only if the rule had a result.

import { duration } from "../base/format.js";
import { isTruncation } from "../query/omitted.js";
import { evaluations, seriesMax, slotOf } from "./replay.js";

/**
 * @typedef {RangeSeries} Series
 * @typedef {{ file: string, name: string, interval: number, queryOffset: number }} Group
 */

export const pointsWanted = 288;
const valuesMax = 200_000; // read to find the peaks that did not fire

/**
 * nearnessTo returns a function that grows as a value comes nearer to satisfying a comparison.
 * @param {string} operator
 * @returns {(value: number) => number}
 */
export function nearnessTo(operator, threshold = 0) {
  if (operator === "==") return (value) => -Math.abs(value - threshold);
  if (operator === "!=") return (value) => Math.abs(value - threshold);
  return operator.startsWith("<") ? (value) => -value : (value) => value;
}

export class RuleValues {
  /** @type {Map<string, { metric: Series["metric"], points: Map<number, string> }>} */
  #series = new Map();
  /** @type {Set<string>} */
  #warnings = new Set();

  /**
   * @param {Group} group
   * @param {TimeRange & { step: number }} range with the time between the evaluations of the preview
   * @param {(value: number) => number} nearness grows as a value comes nearer to firing
   */
  constructor(group, { from, to, step }, nearness) {
    this.group = group;
    this.from = from;
    this.step = step;
    this.nearness = nearness;
    this.last = slotOf(group, step, to);
    this.width = Math.ceil((to - from) / pointsWanted / step) * step;
  }

  /**
   * add takes the results of evaluations. Of those that share a point, it keeps the one nearest to firing.
   * @param {Series[]} result
   */
  add(result) {
    for (const { metric, values = [] } of result) {
      const key = JSON.stringify(metric);
      const points = this.#series.get(key)?.points ?? new Map();
      this.#series.set(key, { metric, points });
      for (const [seconds, value] of values) {
        const time = Math.round(seconds * 1000) + this.group.queryOffset;
        const point = this.last - Math.floor((this.last - time) / this.width) * this.width;
        if (time <= this.from - this.step) continue;
        if (!points.has(point) || this.rank(value) > this.rank(points.get(point))) points.set(point, value);
      }
    }
  }

  /** @param {string} value */
  rank(value) {
    return value === "NaN" ? -Infinity : this.nearness(Number(value.replace("Inf", "Infinity")));
  }

  /**
   * read adds the values of an expression at as many evaluations as its number of series allows, and returns all.
   * @param {string} expr
   * @param {AbortSignal} signal
   */
  async read(expr, signal) {
    // A subquery costs the same at any step, so the last evaluation alone estimates the number of series.
    await this.readEvery(this.step, this.last, expr, signal);
    const count = Math.max(1, this.#series.size) * Math.max(1, (this.last - this.from) / this.step);
    const step = Math.min(this.width, Math.ceil(count / valuesMax) * this.step);
    await this.readEvery(step, this.from, expr, signal);
    const result = [...this.#series.values()].slice(0, seriesMax + 1).map(({ metric, points }) =>
      ({ metric, values: [...points].sort(([a], [b]) => a - b).map(([time, value]) => [time / 1000, value]) }));
    const reading = this.width === this.step ? "A value every" : "The value nearest to firing of each";
    const sampled = step > this.step ? `, read every ${duration(step)} while the rule has no result` : "";
    return { result, warnings: [...this.#warnings], reading: `${reading} ${duration(this.width)}${sampled}` };
  }

  /**
   * @param {number} step
   * @param {number} from
   * @param {string} expr
   * @param {AbortSignal} signal
   */
  async readEvery(step, from, expr, signal) {
    const first = this.last - Math.max(0, Math.floor((this.last - from) / step)) * step;
    const times = { first, last: this.last, step, finest: this.step };
    for await (const { result, warnings } of evaluations(expr, this.group, times, signal)) {
      this.add(result);
      for (const text of warnings) if (!isTruncation(text)) this.#warnings.add(text);
    }
  }
}
