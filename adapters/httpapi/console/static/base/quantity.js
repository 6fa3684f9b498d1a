// @ts-check
// Reads a value that is typed as a chart writes it: 90 %, 1.5 GiB, 250 ms.

import { currencyOf, signAsSuffix } from "./currency.js";
import { moment, units } from "./format.js";
import { isImported, partsOf, withUnit } from "./unit.js";
import { whenShown } from "./zone.js";

/**
 * @typedef {Record<string, number>} Factors
 * @typedef {{ symbol: string, example: string, factors: Factors }} Notation symbol is what a bare number means
 */

/** @type {Factors} */
const decimal = { "": 1, p: 1e-12, n: 1e-9, µ: 1e-6, m: 1e-3, k: 1e3, K: 1e3, M: 1e6, G: 1e9, T: 1e12, P: 1e15 };
/** @type {Factors} */
const bytes = {
  "": 1, B: 1, kB: 1e3, KB: 1e3, MB: 1e6, GB: 1e9, TB: 1e12, PB: 1e15,
  KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40, PiB: 2 ** 50, EiB: 2 ** 60,
};
/** @type {Factors} */
const seconds = { "": 1, ns: 1e-9, µs: 1e-6, us: 1e-6, ms: 1e-3, s: 1, m: 60, min: 60, h: 3600, d: 86400, w: 604800 };
const milliseconds = Object.fromEntries(Object.entries(seconds).map(([name, size]) => [name, name ? size * 1000 : 1]));

/** @type {Record<string, Notation>} */
const notations = {
  number: { symbol: "", example: "0.5 or 20k", factors: decimal },
  persecond: { symbol: "/s", example: "0.5 or 20k", factors: decimal },
  seconds: { symbol: "s", example: "250 ms or 7 d", factors: seconds },
  timestamp: { symbol: "s", example: "250 ms or 7 d", factors: seconds },
  milliseconds: { symbol: "ms", example: "250 ms or 2 s", factors: milliseconds },
  bytes: { symbol: "B", example: "1.5 GiB", factors: bytes },
  bytespersecond: { symbol: "B/s", example: "50 MiB/s", factors: bytes },
  percent: { symbol: "%", example: "90 %", factors: { "": 1, "%": 1 } },
  ratio: { symbol: "%", example: "90 %", factors: { "": 0.01, "%": 0.01 } },
  // The scales of percentage.js, for values without a unit. A bare number is saved as it is.
  fraction: { symbol: "", example: "90 % or 0.9", factors: { ...decimal, "%": 0.01 } },
  quotient: { symbol: "", example: "0.9 or 90 %", factors: { ...decimal, "%": 0.01 } },
  hundredths: { symbol: "", example: "90 or 90 %", factors: { ...decimal, "%": 1 } },
};

/**
 * notationOf says how values of a unit of unit.js are typed.
 * @param {string} unit
 * @returns {Notation}
 */
export function notationOf(unit) {
  const { factor, base, kind, symbol } = partsOf(unit);
  if (base !== undefined) return scaled(notationOf(base), factor);
  if (kind === undefined) return Object.hasOwn(notations, unit) ? notations[unit] : notations.number;
  const prefixed = Object.entries(kind === "si" ? decimal : { "": 1 }).map(([name, size]) => [name + symbol, size]);
  return { symbol, example: withUnit(20_000, unit), factors: { ...decimal, ...Object.fromEntries(prefixed) } };
}

/**
 * scaled returns the notation for samples that count in multiples of a unit. A bare number counts in these too, but a
 * prefix refers to the unit: for samples in megabits, 800, 800M and 800 Mb/s are the same.
 * @param {Notation} notation
 * @param {number} factor
 * @returns {Notation}
 */
function scaled({ symbol, example, factors }, factor) {
  const sizes = Object.entries(factors);
  const [name = ""] = Object.keys(factors).filter((key) => factors[key] === factor).sort((a, b) => b.length - a.length);
  return {
    symbol: symbol.endsWith("/s") && !name.endsWith("/s") ? `${name}/s` : name,
    example,
    factors: { ...Object.fromEntries(sizes.map(([key, size]) => [key, size / factor])), "": 1 },
  };
}

const quantity = /^([+-]?(?:(?:[1-9]\d{0,2}(?:,\d{3})+|\d+)(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?)\s*(.*)$/i;

/**
 * parseQuantity returns the number that samples of a unit would have, or NaN if the text is no value of that unit.
 * @param {string} text
 * @param {string} unit
 */
export function parseQuantity(text, unit) {
  const { symbol, factors } = notationOf(unit);
  const currency = currencyOf(unit);
  const [, digits = "NaN", suffix = ""] = quantity.exec((currency ? signAsSuffix(text, currency) : text).trim()) ?? [];
  if (digits.includes(",") && suffix === "" && symbol !== "") return NaN; // not from a chart, so maybe a decimal comma
  const sizeOf = (name = "") => factors[name] ?? factors[symbol.endsWith("/s") ? name.replace(/\/s$/, "") : name];
  const [, prefix, rest] = /^(\S) (.+)$/.exec(suffix) ?? []; // as in 20k req/s
  const factor = sizeOf(suffix) ?? decimal[prefix] * sizeOf(rest);
  const value = Number(digits.replaceAll(",", "")) * factor;
  if (!Number.isFinite(value)) return "min" in factors ? Math.round(parseDate(text) * factors.s) : NaN;
  return factor === 1 || Number.isInteger(value) ? value : Number(value.toPrecision(15)); // 57 % is exactly 0.57
}

/**
 * parseDate returns the Unix time that moment writes as this text, or NaN. The month is in the browser's language, so
 * it tries each.
 * @param {string} text
 */
function parseDate(text) {
  const numbers = (text.match(/\d+/g) ?? []).map(Number);
  const year = numbers.find((n) => n >= 1970 && n < 10_000);
  const small = numbers.filter((n) => n < 60);
  if (year === undefined || small.length < 4 || small.length > 5) return NaN;
  const [hour, minute, second] = small.slice(-3);
  const times = small.slice(0, -3).flatMap((day) =>
    Array.from({ length: 12 }, (_, month) => whenShown(Date.UTC(year, month, day, hour, minute, second))));
  const compact = (/** @type {string} */ written) => written.replace(/\s/g, "");
  return (times.find((ms) => compact(moment(ms)) === compact(text)) ?? NaN) / units.s;
}

/** @type {Record<string, string[] | undefined>} the suffixes to write by the symbol of a unit, the largest first */
const suffixes = { B: ["TiB", "TB", "GiB", "GB", "MiB", "MB", "KiB", "kB"], s: ["d", "h", "min", "s", "ms"] };

/**
 * writeQuantity returns a short text that parseQuantity reads as this value.
 * @param {number} value
 * @param {string} unit
 */
export function writeQuantity(value, unit) {
  if (isImported(unit)) {
    const shown = withUnit(value, unit, 6);
    return parseQuantity(shown, unit) === value ? shown : String(value);
  }
  const { symbol, factors } = notationOf(unit);
  const [, base, rate] = /^(.*?)(\/s|)$/.exec(symbol) ?? [];
  const fits = (/** @type {string} */ suffix) => {
    const count = Number((value / factors[suffix]).toFixed(2));
    return Math.abs(count) >= 1 && parseQuantity(`${count} ${suffix}`, unit) === value;
  };
  const suffix = (unit === "fraction" ? ["%"] : suffixes[base])?.find(fits) ?? base;
  const count = factors[suffix] === 1 ? value : Number((value / factors[suffix]).toPrecision(14));
  return `${count} ${suffix}`.trim() + rate;
}
