// @ts-check
// How an SQL table writes the numbers of a column.

import { currencyOf, money } from "../base/currency.js";
import { isNumber } from "../base/longnumber.js";
import { inTable } from "../base/unit.js";

const decimalsMin = 2;
const exactDecimalsMax = 4; // a number with more is shortened
const decimalsMax = 6;
const significantDigits = 3;
const trustedDigits = 13; // beyond these, a sum has rounding errors
const landmarks = [0, 1, 100]; // to which nothing else is rounded: 99.999 % is not all

/** @param {number} value */
const withoutError = (value) => Number(value.toPrecision(trustedDigits));

/** @type {(value: number, decimals: number) => boolean} */
function passesForLandmark(value, decimals) {
  const rounded = Number(Math.abs(value).toFixed(decimals));
  return landmarks.includes(rounded) && rounded !== Math.abs(withoutError(value));
}

/** @param {number} value */
function decimalsFor(value) {
  if (Math.abs(value) >= 10 ** (trustedDigits - exactDecimalsMax)) return decimalsMin;
  for (let decimals = decimalsMin; decimals <= exactDecimalsMax; decimals++) {
    if (withoutError(Number(value.toFixed(decimals))) === withoutError(value)) return decimals;
  }
  let decimals = Math.max(decimalsMin, significantDigits - 1 - Math.floor(Math.log10(Math.abs(value))));
  while (decimals < decimalsMax && passesForLandmark(value, decimals)) decimals++;
  return Math.min(decimals, decimalsMax);
}

/**
 * hasFractions reports whether a column has a number that is not whole.
 * @param {unknown[]} values
 */
export const hasFractions = (values) =>
  values.some((value) => isNumber(value) && (Number(value) % 1 !== 0 || /\.\d*[1-9]\d*$/.test(String(value))));

/**
 * numberWriter gives all numbers of a column the same decimals, and their whole part in full. Without a unit, a column
 * of whole numbers stays as it is, since these may be years or IDs.
 * @param {unknown[]} values
 * @param {{ unit: string, decimals?: number }} chosen
 * @returns {(value: unknown) => string}
 */
export function numberWriter(values, { unit, decimals }) {
  const currency = currencyOf(unit);
  if (currency !== undefined) return (value) => money(Number(value), currency, decimals);
  if (decimals !== undefined) return (value) => inTable(Number(value), unit, { decimals });
  if (!["", "number", "own"].includes(unit)) return (value) => inTable(Number(value), unit, 6);
  const isWhole = !hasFractions(values);
  if (isWhole && unit === "") return String;
  const common = isWhole ? 0 : values.filter(isNumber).map(Number).map(decimalsFor).reduce((a, b) => Math.max(a, b));
  const format = new Intl.NumberFormat("en-US", { minimumFractionDigits: common, maximumFractionDigits: common });
  return (value) => {
    const approximate = Number(value);
    if (Math.abs(approximate) >= 1e21 && typeof value === "number") return String(value);
    if (!passesForLandmark(approximate, common)) return format.format(/** @type {any} */ (String(value))); // exact
    return String(Math.abs(approximate) < 0.5 ? Number(approximate.toPrecision(significantDigits)) : value);
  };
}
