// @ts-check
// The geometry of bars and stacked areas, in times and values. Each unit has its own stack, in which positive values
// grow upward from 0 and negative ones downward. A missing value takes no space.

import { windowAt } from "../base/calendar.js";

/**
 * @typedef {object} Line
 * @property {(number | null)[]} values for each time of the chart
 * @property {string} unit
 * @property {number} reach the usual distance between its values
 * @property {number} [step] the distance between the times at which its query was evaluated, unless SQL chose them
 * @property {string} [window] if each value is dated by the start of one
 * @property {number} [query] its index, if the chart has several
 *
 * @typedef {{ base: number, tip: number }} Extent from the end that is nearer to 0
 * @typedef {Extent & { value: number, start: number, end: number }} Piece what one value covers
 * @typedef {Piece & { left: Extent, right: Extent, continues: boolean }} Slice of an area, which continues the one
 *   before it or begins anew
 */

export const calendarWindows = ["1y", "1mo", "1w", "1d"];

const stepsJoined = 1.5; // days and months differ in their length
const loneWidth = 1000; // of a single value without a window

/**
 * barsOf returns the bar of each line at each time, or null.
 * @param {number[]} times
 * @param {Line[]} lines from the bottom of a stack to its top
 * @param {{ stacked: boolean }} options
 * @returns {(Piece | null)[][]}
 */
export function barsOf(times, lines, { stacked }) {
  /** @type {Map<number | undefined, { start: number, end: number }[]>} */
  const periods = new Map();
  const bars = lines.map((line) => {
    const own = periods.get(line.query) ?? periodsOf(times, line);
    periods.set(line.query, own);
    return line.values.map((value, i) => (value === null ? null : { ...own[i], value, base: 0, tip: value }));
  });
  if (stacked) stackBars(bars, lines);
  return bars;
}

/**
 * periodsOf returns the period that a line's value at each time stands for, which begins at that time.
 * @param {number[]} times
 * @param {Line} line
 */
function periodsOf(times, { window, step }) {
  const width = step ?? leastDistance(times);
  const calendar = step === undefined ? calendarOf(times) : window;
  return times.map((start) => {
    const period = calendar === undefined ? undefined : windowAt(start, calendar);
    return period?.start === start ? period : { start, end: start + width };
  });
}

/** @param {number[]} times */
function leastDistance(times) {
  if (times.length < 2) return loneWidth;
  return times.slice(1).reduce((least, time, i) => Math.min(least, time - times[i]), Infinity);
}

/**
 * calendarOf returns the longest calendar window that begins at each of the times, as after date_trunc.
 * @param {number[]} times
 */
function calendarOf(times) {
  const candidates = times.length < 2 ? [] : calendarWindows;
  return candidates.find((window) => times.every((time) => windowAt(time, window).start === time));
}

/**
 * stackBars puts each bar on those that it overlaps, whose queries may have other periods.
 * @param {(Piece | null)[][]} bars
 * @param {Line[]} lines
 */
function stackBars(bars, lines) {
  const starts = [...new Set(bars.flat().flatMap((bar) => bar?.start ?? []))].sort((a, b) => a - b);
  const columns = new Map(starts.map((start, i) => [start, i]));
  const heightsOf = stacks(starts.length);
  lines.forEach(({ unit }, index) => {
    for (const bar of bars[index]) {
      if (bar === null) continue;
      const sign = bar.value < 0 ? -1 : 1;
      const heights = heightsOf(unit, sign);
      const first = columns.get(bar.start) ?? 0;
      let end = first;
      for (; starts[end] < bar.end; end++) {
        if (sign * heights[end] > sign * bar.base) bar.base = heights[end];
      }
      bar.tip = bar.base + bar.value;
      heights.fill(bar.tip, first, end);
    }
  });
}

/**
 * stacks returns a function that finds the heights of the columns of a unit, on one side of 0.
 * @param {number} columns
 */
function stacks(columns) {
  /** @type {Record<string, Float64Array>} */
  const all = {};
  return (/** @type {string} */ unit, /** @type {number} */ sign) => {
    all[`${sign} ${unit}`] ??= new Float64Array(columns);
    return all[`${sign} ${unit}`];
  };
}

/**
 * areasOf returns the slice of each line at each time, or null. A slice reaches halfway to its neighbours, so a lone
 * value is visible, and an area ends with a vertical edge: a slope would show values that never were.
 * @param {number[]} times
 * @param {Line[]} lines from the bottom of the stack to its top
 * @returns {(Slice | null)[][]}
 */
export function areasOf(times, lines) {
  const heightsOf = stacks(3 * times.length); // at the left, the middle and the right of each slice
  const queriesAt = times.map((_, i) => new Set(lines.filter(({ values }) => values[i] !== null).map((l) => l.query)));
  return lines.map((line) => {
    const step = line.step ?? (line.reach || leastDistance(times));
    // The times of other queries, and of other series in SQL, are no gaps in this line.
    const isForeign = (/** @type {number} */ i) => line.step === undefined || !queriesAt[i].has(line.query);
    const values = line.values.map((value, i) => value ?? (isForeign(i) ? nearest(line, times, i, step / 2) : null));
    const signOfZero = Math.sign(values.find(Boolean) ?? 1);
    const signOf = (/** @type {number} */ value) => Math.sign(value) || signOfZero;
    return values.map((value, i) => {
      if (value === null) return null;
      const heights = heightsOf(line.unit, signOf(value));
      const pile = (/** @type {number} */ j, /** @type {number} */ height) => {
        const column = 3 * i + 1 + (j - i);
        const base = heights[column];
        heights[column] += height;
        return { base, tip: base + height };
      };
      const toward = (/** @type {number} */ j) => {
        const isAdjacent = Math.abs(times[j] - times[i]) <= stepsJoined * step;
        const time = isAdjacent ? (times[i] + times[j]) / 2 : times[i] + (j - i) * step / 2;
        const other = isAdjacent ? values[j] : null;
        if (other === null) return { time, extent: pile(j, value), joins: false };
        const joins = signOf(other) === signOf(value);
        return { time, extent: pile(j, joins ? (value + other) / 2 : 0), joins };
      };
      const { time: start, extent: left, joins: continues } = toward(i - 1);
      const { time: end, extent: right } = toward(i + 1);
      return { value, ...pile(i, value), start, end, left, right, continues };
    });
  });
}

/**
 * nearest returns a value of a line that is at most a distance away from the time with index i, or null.
 * @param {Line} line
 * @param {number[]} times
 * @param {number} i
 * @param {number} distance
 */
function nearest({ values }, times, i, distance) {
  for (const direction of [-1, 1]) {
    for (let j = i; Math.abs(times[j] - times[i]) <= distance; j += direction) {
      if (values[j] !== null) return values[j];
    }
  }
  return null;
}
