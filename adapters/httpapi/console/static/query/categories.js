// @ts-check
// The rows of an SQL statement without a time, as bars. A chart knows only times, so each category gets one.

import { isNumber } from "../base/longnumber.js";
import { iso } from "./range.js";

export const categoryWidth = 1000; // in the milliseconds of the chart
const categoriesMax = 500; // more stay a table

/**
 * byCategory replaces the first column with a time, in the order of the statement. It returns undefined if the rows
 * cannot be drawn. A row that repeats the texts of another gets a bar of its own, so none is lost.
 * @param {Row[]} rows
 * @returns {{ categories: string[], rows: Row[] } | undefined}
 */
export function byCategory(rows) {
  const [first, ...others] = Object.keys(rows[0] ?? {});
  if (!others.some((name) => rows.some((row) => isNumber(row[name])))) return undefined;
  /** @type {string[]} */
  const categories = [];
  /** @type {Map<string, number>} */
  const places = new Map();
  const taken = new Set();
  const timed = rows.map((row) => {
    const value = row[first] ?? "–";
    const category = typeof value === "object" && !isNumber(value) ? JSON.stringify(value) : String(value);
    const texts = others.map((name) => (typeof row[name] === "string" ? row[name] : ""));
    const keyAt = (/** @type {number | undefined} */ place) => JSON.stringify([place, texts]);
    if (!places.has(category) || taken.has(keyAt(places.get(category)))) {
      places.set(category, categories.push(category) - 1);
    }
    taken.add(keyAt(places.get(category)));
    return { ...row, [first]: iso(Number(places.get(category)) * categoryWidth) };
  });
  return categories.length > categoriesMax ? undefined : { categories, rows: timed };
}
