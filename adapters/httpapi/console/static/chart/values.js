// @ts-check
// How stats, tables and legends write a value.

import { currencyOf } from "../base/currency.js";
import { grouped, number } from "../base/format.js";
import { inTable, isDate, wholeOf } from "../base/unit.js";
import { promDuration } from "../query/windows.js";

/**
 * @param {unknown} value
 * @returns {value is { count: string, sum: string }}
 */
export const isHistogram = (value) => typeof value === "object" && value !== null;

/**
 * valueText writes a number, a string or a native histogram, unless it is mapped to a text.
 * @param {Partial<InstantRow>} row
 * @param {number} digits the significant ones, unless the row has decimals
 * @returns {string}
 */
export function valueText({ value, unit = "", text, decimals }, digits = 4) {
  if (text !== undefined) return text;
  if (typeof value === "string") return value;
  if (isHistogram(value)) return `count ${number(Number(value.count))}, sum ${number(Number(value.sum))}`;
  if (typeof value !== "number") return "–";
  if (!Number.isFinite(value)) return String(value).replace("Infinity", "Inf");
  if (decimals !== undefined) return inTable(value, unit, { decimals });
  if (currencyOf(unit) !== undefined) return inTable(value, unit);
  return inTable(hasNoisyFraction(value, digits) ? Math.round(value) : value, unit, digitsFor(value, unit, digits));
}

/**
 * changeText writes how a value differs from the earlier one: in percent, in points if it is a percentage itself, and
 * in its unit if the earlier one is not positive. It returns "" for what is no amount.
 * @param {InstantRow} row
 */
export function changeText({ value, earlier, unit, text, decimals }) {
  const before = earlier?.value;
  if (typeof value !== "number" || typeof before !== "number" || text !== undefined || isDate(value, unit)) return "";
  const size = Math.abs(value - before);
  if (!Number.isFinite(size)) return "";
  if (size <= 1e-12 * Math.abs(before)) return "unchanged"; // but for rounding
  const sign = value > before ? "+" : "−";
  const whole = wholeOf(unit);
  if (whole !== undefined) return `${sign}${pointsText(size / whole)} points`;
  return sign + (before > 0 ? `${percentText(size / before)} %` : valueText({ value: size, unit, decimals }));
}

/** @param {number} ratio */
const pointsText = (ratio) => grouped(Number((100 * ratio).toFixed(ratio < 0.01 ? 3 : 1)));

/**
 * percentText has one decimal, unless that would hide the change.
 * @param {number} ratio
 */
const percentText = (ratio) => (ratio < 0.001 ? pointsText(ratio) : grouped(Number((100 * ratio).toFixed(1))));

/**
 * headingOf names the column of a line in a table of times. It says which period the values have, if that is not the
 * one that begins at the time of their row.
 * @param {{ label?: string, period?: number, step?: number }} line
 * @param {string} name
 */
export function headingOf({ label, period, step }, name) {
  const covered = period && `the ${promDuration(period)} up to the end of each ${promDuration(step)}`;
  return [name, ...[covered, label].filter(Boolean).map((text) => `(${text})`)].join(" ");
}

/**
 * hasNoisyFraction reports whether the whole part of an estimate or a mean has all digits that matter. An amount of
 * money has few decimals, and keeps them.
 * @param {number} value
 * @param {number} digits
 */
function hasNoisyFraction(value, digits) {
  return Math.abs(value) >= 10 ** (digits - 1) && Math.abs(Number(value.toFixed(digits - 2)) / value - 1) > 1e-13;
}

/**
 * digitsFor shortens a small value, without making it 0: 0.0829, 0.065 %, 0.0002 %. Nor is 99.996 % made 100.
 * @param {number} value
 * @param {string} unit
 * @param {number} digits
 */
function digitsFor(value, unit, digits) {
  const percent = Math.abs(100 * value / (wholeOf(unit) ?? NaN));
  if (percent >= 1e-9 && percent < 1e-3) return { decimals: -Math.floor(Math.log10(percent)) };
  if (percent > 99.99 && percent < 100) return Math.max(digits, 7);
  if (!Number.isNaN(percent)) return percent < 1 ? digits - 2 : digits;
  return Math.abs(value) < 0.1 ? digits - 1 : digits;
}
