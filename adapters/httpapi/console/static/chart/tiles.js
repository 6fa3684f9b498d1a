// @ts-check
// Which values a stat shows, in which order, and how long their bars are.

import { wholeOf } from "../base/unit.js";
import { bothEnds } from "../query/extremes.js";
import { severityOf } from "../query/thresholds.js";

/** @typedef {InstantRow & { filled?: number, share?: number }} Tile whose bar and share are from 0 to 1 */

export const tilesMax = { small: 24, large: 500 };
const tilesInView = 6; // more may need scrolling

/** @param {InstantRow} row */
const numberOf = ({ value }) => (typeof value === "number" ? value : NaN);

/** @param {InstantRow} row */
const isUnknown = ({ value, asOf }) => value === null || Number.isNaN(value) || asOf !== undefined;

/**
 * concernOf puts a value that is missing or outdated between a warning and the healthy ones.
 * @param {InstantRow} row
 */
const concernOf = (row) => severityOf(row.level) || (isUnknown(row) ? 0.5 : 0);

/** @type {(a: InstantRow, b: InstantRow) => number} */
const highestFirst = (a, b) =>
  Number(Number.isNaN(numberOf(a))) - Number(Number.isNaN(numberOf(b))) || numberOf(b) - numberOf(a) || 0;

/**
 * tilesOf returns the rows to show. None that it omits has a worse level than one of them.
 * @param {InstantRow[]} rows
 * @param {Query} chart
 * @param {{ ranked?: boolean, limit?: number }} options ranked says that the most important rows come first
 * @returns {Tile[]}
 */
export function tilesOf(rows, chart, { ranked = false, limit = tilesMax.small } = {}) {
  const tiles = chart.bar === "" ? rows : withBars(rows, chart);
  if (chart.bar === "ranking") tiles.sort(highestFirst);
  if (tiles.length <= tilesInView) return tiles;
  const isRanked = ranked || chart.bar === "ranking";
  const priorityOf = (/** @type {Tile} */ tile) => (isRanked ? severityOf(tile.level) : concernOf(tile));
  /** @type {Tile[]} */
  const shown = [];
  for (const priority of [...new Set(tiles.map(priorityOf))].sort((a, b) => b - a)) {
    const equals = tiles.filter((tile) => priorityOf(tile) === priority);
    const count = limit - shown.length;
    shown.push(...(isRanked ? equals.slice(0, count) : outermost(equals, count)));
  }
  return shown;
}

/**
 * outermost returns the highest and the lowest tiles in their order, since either may be the trouble.
 * @param {Tile[]} tiles
 * @param {number} count
 */
function outermost(tiles, count) {
  const highest = [...tiles].sort(highestFirst);
  const lowest = [...tiles].sort((a, b) => highestFirst(b, a));
  const kept = new Set(bothEnds({ highest, lowest }, count));
  return tiles.filter((tile) => kept.has(tile));
}

/**
 * withBars compares each value with all others of its unit, also with those that are not shown.
 * @param {InstantRow[]} rows
 * @param {Query} chart
 * @returns {Tile[]}
 */
function withBars(rows, chart) {
  const scales = new Map([...new Set(rows.map(({ unit }) => unit))].map((unit) => {
    return [unit, scaleOf(rows.filter((row) => row.unit === unit), unit, chart)];
  }));
  return rows.map((row) => {
    const { low = NaN, high = NaN, total = NaN } = scales.get(row.unit) ?? {};
    const filled = Math.min(1, Math.max(0, (numberOf(row) - low) / (high - low) || 0));
    const share = numberOf(row) / total;
    return { ...row, filled: low <= high ? filled : undefined, share: Number.isFinite(share) ? share : undefined };
  });
}

/**
 * scaleOf returns the ends of the bars, and the total that shares refer to. Each is NaN if there is none: a lone value
 * would always fill its bar.
 * @param {InstantRow[]} rows
 * @param {string} unit
 * @param {Query} chart
 */
function scaleOf(rows, unit, { bar, min, max, shares }) {
  const values = rows.map(numberOf).filter(Number.isFinite);
  const unlisted = [...new Map(rows.map((row) => [row.query, row.unlisted ?? 0])).values()];
  const total = [...values, ...unlisted].reduce((a, b) => a + b, 0);
  const least = values.reduce((a, b) => Math.min(a, b), 0);
  const greatest = values.length > 1 ? values.reduce((a, b) => Math.max(a, b)) : NaN;
  if (bar === "ranking" && shares === "1" && least === 0 && total >= 0) return { low: 0, high: total, total };
  return { low: min === "" ? least : Number(min), high: max === "" ? wholeOf(unit) ?? greatest : Number(max) };
}
